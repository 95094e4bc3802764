// Package warntest helps to test the wording that --accept matches.
package warntest

import "github.com/arionkv/arion/shell/warn"

// Former returns each warning as release 1.2.0 printed it. Tests that compare the result with the messages of that
// release keep working when a warning is reworded, and fail if a script's --accept text would stop matching.
func Former(warnings []warn.Warning) (texts []string) {
	for _, w := range warnings {
		texts = append(texts, w.Former)
	}
	return texts
}
