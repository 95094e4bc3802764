package transfer

import "os"

// TemporaryFile creates a file for a part of an import's input. Where the system allows it, the file has no name, so
// that no data remains if the process is killed. The caller must pass the file to Discard.
func TemporaryFile() (*os.File, error) {
	f, err := os.CreateTemp("", "arion-import-*")
	if err == nil {
		_ = os.Remove(f.Name()) // Windows refuses this while the file is open
	}
	return f, err
}

// Discard closes and removes a file that TemporaryFile has created.
func Discard(f *os.File) error {
	err := f.Close()
	_ = os.Remove(f.Name()) // usually already removed
	return err
}
