//go:build !unix

package lineedit

// onResize does nothing, because this platform has no resize signal. The editor picks up a new size at the
// next key.
func (standardTerminal) onResize(func()) (stop func()) { return func() {} }

func (standardTerminal) suspend() {}
