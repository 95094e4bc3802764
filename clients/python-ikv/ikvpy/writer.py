"""The writer class that the factory creates, under the same name as in IKV."""

from .client import IKVWriter
from .clientoptions import ClientOptions


class IKVWriterImpl(IKVWriter):
    """An IKVWriter whose constructor requires client options."""

    def __init__(self, client_options: ClientOptions) -> None:
        if client_options is None:
            raise TypeError("a writer requires client options, got None")
        super().__init__(client_options)
        self.client_options = client_options
