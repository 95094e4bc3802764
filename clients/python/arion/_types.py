"""The types of keys and binary values, which both `_values` and `_typed_reads` need."""

Key = str | bytes
Buffers = bytes | bytearray | memoryview
