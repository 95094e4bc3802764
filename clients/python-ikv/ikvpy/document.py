"""Documents: named fields, one of which is the primary key."""


class IKVDocument:
    """Made by an IKVDocumentBuilder. `fields` has the values as bytes, by their names."""

    def __init__(self, fields):
        if fields is None:
            raise ValueError("a document needs fields")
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
            raise TypeError(f"the name of a field is a str, not {type(name).__name__}")
        if not name.strip():
            raise ValueError("a field has no name")
        if not value:
            raise ValueError(f"field {name!r} is empty")
        self.fields[name] = value
        return self

    def put_string_field(self, name, value):
        """Sets a field to a text."""
        if not isinstance(value, str):
            raise TypeError(f"field {name!r} is a str, not {type(value).__name__}")
        return self._put(name, value.encode() if value.strip() else b"")

    def put_bytes_field(self, name, value):
        """Sets a field to bytes."""
        if not isinstance(value, bytes):
            raise TypeError(f"field {name!r} is bytes, not {type(value).__name__}")
        return self._put(name, value)

    def build(self):
        """Returns the document."""
        return IKVDocument(dict(self.fields))
