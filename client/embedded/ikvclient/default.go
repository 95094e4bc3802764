//go:build unix

package ikvclient

// DefaultIKVReader is the type of the readers that this package makes.
type DefaultIKVReader = reader

// DefaultIKVWriter is the type of the writers that this package makes.
type DefaultIKVWriter = writer

// NewDefaultIKVReader is IKVClientFactory.CreateNewReader.
func NewDefaultIKVReader(o *ClientOptions) (IKVReader, error) {
	return IKVClientFactory{}.CreateNewReader(o)
}

// NewDefaultIKVWriter is IKVClientFactory.CreateNewWriter with the concrete type as its result.
func NewDefaultIKVWriter(o *ClientOptions) (*DefaultIKVWriter, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	return &writer{o: *o}, nil
}
