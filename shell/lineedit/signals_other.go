//go:build !unix

package lineedit

// onResize has no signal to wait for. The editor notices a new size at the next key.
func (standardTerminal) onResize(func()) (stop func()) { return func() {} }

func (standardTerminal) suspend() {}
