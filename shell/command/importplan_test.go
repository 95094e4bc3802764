package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const importDocuments = "import x.csv --document --types auto"

func TestRefusedResumeNamesACommandThatKeepsThePlan(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const file = "id,\"a, b\",n\n1,2,3\n2,3,4\n"
		s.write("x.csv", file)
		s.failCallAfter("PUT", 1)
		resume := s.advisedFlags(ExitBusy, importDocuments+` --types '"a, b=text"' -b 1`)
		_, begun, _ := strings.Cut(s.ends(ExitUsage, "import x.csv"+resume), "was started with: ")
		begun, _, _ = strings.Cut(begun, "\n")

		s.write("x.csv", file+"2,4,05\n") // a new plan would be refused, and have n as text
		s.ok(begun + resume)
		require.Equal(t, `{"id":2,"a, b":"4","n":5}`, s.ok("get 2 '' -o raw"))
	})
}
