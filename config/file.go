package config

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/viper"

	"github.com/arionkv/arion/internal/textfile"
)

// maxFile is far more than all settings take with their comments.
const maxFile = 4 << 20

// readFile reads a settings file into v.
func readFile(v *viper.Viper, path string) error {
	text, err := fileText(path)
	if err != nil {
		return err
	}
	format := strings.TrimPrefix(textfile.Ending(path), ".")
	if !slices.Contains(viper.SupportedExts, format) {
		return errors.New("the file name must end in .toml, .yaml or .json, which determines the format")
	}
	v.SetConfigType(format)
	if err := v.ReadConfig(bytes.NewReader(text)); err != nil {
		return errors.Join(located(err, path), noBreakSpace(text))
	}
	return nil
}

// fileText returns a settings file as UTF-8 with LF line ends, whatever it was saved as. The fences
// of a code block that was copied with it become empty lines.
func fileText(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	text, err := textfile.ReadAll(f, maxFile)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	lines := bytes.Split(text, []byte("\n"))
	for i, line := range lines {
		if textfile.IsFence(line) {
			lines[i] = nil
		}
	}
	return bytes.Join(lines, []byte("\n")), nil
}

// noBreakSpace names a likely cause of a syntax error that cannot be seen in an editor.
func noBreakSpace(text []byte) error {
	before, _, found := bytes.Cut(text, []byte("\u00a0"))
	if !found {
		return nil
	}
	return fmt.Errorf("line %d contains a no-break space (U+00A0); replace it with an ordinary space", 1+
		bytes.Count(before, []byte("\n")))
}
