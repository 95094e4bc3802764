"""The reader class that the factory creates, under the same name as in IKV."""

from .client import IKVReader
from .clientoptions import ClientOptions


class IKVReaderImpl(IKVReader):
    """An IKVReader whose constructor requires client options."""

    def __init__(self, client_options: ClientOptions) -> None:
        if client_options is None:
            raise TypeError("a reader requires client options, got None")
        super().__init__(client_options)
        self.client_options = client_options
