package diagnose

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestPageNeverScrolls(t *testing.T) {
	lines := slices.Repeat([]string{strings.Repeat("ä", 10)}, 8)
	for width := 1; width < 12; width++ {
		for height := 4; height < 12; height++ {
			title, fitted := (&Screen{Size: func() (int, int) { return width, height }}).fit("a long title", lines)
			require.Len(t, fitted, min(len(lines), height-2))
			page := title + "\n" + strings.Join(fitted, "\n")
			require.LessOrEqual(t, Widest(page), width)
			require.True(t, utf8.ValidString(page))
		}
	}
}
