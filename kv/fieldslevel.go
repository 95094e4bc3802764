package kv

// ReleaseLevel implements version.Gated.
func (x *Index) ReleaseLevel() int32 { return x.Fields.ReleaseLevel() }
