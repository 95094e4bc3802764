"""Documents: named fields, one of which is the primary key."""


class IKVDocument:
    """Made by an IKVDocumentBuilder. `fields` has the values as bytes, by their names."""

    def __init__(self, fields):
        if fields is None:
            raise ValueError("a document must have fields")
        self.fields = fields

    def len(self) -> int:
        """The number of fields."""
        return len(self.fields)

    def __len__(self):
        return len(self.fields)


class IKVDocumentBuilder:
    """Gathers fields. `fields` has those so far."""

    def __init__(self):
        self.fields = {}

    def _put(self, name, value):
        if not isinstance(name, str):
            raise TypeError(f"a field name must be a str, not {type(name).__name__}")
        if not name.strip():
            raise ValueError("a field name must not be empty")
        if not value:
            raise ValueError(f"field {name!r} is empty")
        self.fields[name] = value
        return self

    def put_string_field(self, name, value):
        """Sets a field to a text."""
        if not isinstance(value, str):
            raise TypeError(f"field {name!r} must be a str, not {type(value).__name__}")
        return self._put(name, value.encode() if value.strip() else b"")

    def put_bytes_field(self, name, value):
        """Sets a field to bytes."""
        if not isinstance(value, bytes):
            raise TypeError(f"field {name!r} must be bytes, not {type(value).__name__}")
        return self._put(name, value)

    def build(self):
        """Returns the document."""
        return IKVDocument(dict(self.fields))
