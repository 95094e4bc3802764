package parse_test

import (
	"fmt"

	"github.com/arionkv/arion/shell/parse"
)

// A line becomes words, then arguments for a flag parser, and then bytes. Only unquoted text of
// the line itself selects a form. Without an input to read, a dash stands for itself.
func Example() {
	commands, err := parse.Expand(`hex:41 "hex:41" hex:${digits} ${form} -`, map[string]string{"digits": "42", "form": "hex:43"})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, arg := range parse.Args(commands[0]) {
		b, err := parse.Bytes(arg, nil)
		fmt.Println(string(b), err)
	}
	// Output:
	// A <nil>
	// hex:41 <nil>
	// B <nil>
	// hex:43 <nil>
	// - <nil>
}
