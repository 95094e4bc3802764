//go:build unix

package ikvclient

// DefaultIKVReader is the concrete type of the readers that this package creates.
type DefaultIKVReader = reader

// DefaultIKVWriter is the concrete type of the writers that this package creates.
type DefaultIKVWriter = writer

// NewDefaultIKVReader is equivalent to IKVClientFactory.CreateNewReader.
func NewDefaultIKVReader(o *ClientOptions) (IKVReader, error) {
	return IKVClientFactory{}.CreateNewReader(o)
}

// NewDefaultIKVWriter is like IKVClientFactory.CreateNewWriter, but returns the concrete type.
func NewDefaultIKVWriter(o *ClientOptions) (*DefaultIKVWriter, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	return &writer{o: *o}, nil
}
