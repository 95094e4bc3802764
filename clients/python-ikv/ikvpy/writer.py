"""The writer that the factory makes, under the name that it has in IKV."""

from .client import IKVWriter
from .clientoptions import ClientOptions


class IKVWriterImpl(IKVWriter):
    """An IKVWriter that must have options."""

    def __init__(self, client_options: ClientOptions) -> None:
        if client_options is None:
            raise TypeError("a writer requires client options, got None")
        super().__init__(client_options)
        self.client_options = client_options
