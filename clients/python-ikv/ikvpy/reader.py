"""The reader that the factory makes, under the name that it has in IKV."""

from .client import IKVReader
from .clientoptions import ClientOptions


class IKVReaderImpl(IKVReader):
    """An IKVReader that must have options."""

    def __init__(self, client_options: ClientOptions) -> None:
        if client_options is None:
            raise TypeError("a reader requires client options, got None")
        super().__init__(client_options)
        self.client_options = client_options
