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

// maxFile is the size limit for a configuration file. It is far larger than a file with every setting and its
// comments.
const maxFile = 4 << 20

// readFile reads the configuration file at path into v.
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

// fileText returns the contents of a configuration file as UTF-8 with LF line endings, regardless of the
// file's encoding. Markdown code fences, which may have been pasted in by accident, are replaced with empty
// lines.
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

// noBreakSpace returns an error if text contains a no-break space. This is a likely cause of a syntax error,
// and is invisible in an editor.
func noBreakSpace(text []byte) error {
	before, _, found := bytes.Cut(text, []byte("\u00a0"))
	if !found {
		return nil
	}
	return fmt.Errorf("line %d contains a no-break space (U+00A0); replace it with an ordinary space", 1+
		bytes.Count(before, []byte("\n")))
}
