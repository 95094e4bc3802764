package ops

import (
	"fmt"
	"strings"

	"github.com/arionkv/arion/internal/plural"
)

// Summary says in a sentence or two how a cluster is, from what was found wrong with it.
//
// found must be sorted by severity, as Findings returns it. Notes are ignored.
func Summary(now *Cluster, found []Finding) string {
	if now.Limited {
		return fmt.Sprintf("You have rights on %s. To see nodes and health you need the role viewer on the cluster.", plural.Count(len(now.Tables), "table"))
	}
	var worst []Finding
	for _, f := range found {
		if f.Severity == found[0].Severity && f.Severity != Note {
			worst = append(worst, f)
		}
	}
	if len(worst) == 0 {
		return fmt.Sprintf("All is well: %s serve %s.", plural.Count(len(now.Nodes), "node"), plural.Count(len(now.Tables), "table"))
	}
	// What is found of a cluster has a subject of its own.
	text := strings.TrimPrefix(worst[0].Subject+": "+worst[0].What, "cluster: ")
	text = strings.Replace(text, ": it ", " ", 1) // "node A: it is not alive" as one clause
	if more := len(worst) - 1; more > 0 {
		text += ", and " + plural.Count(more, "more finding")
	}
	if worst[0].Severity == Critical {
		return "Act now: " + text + "." + availability(now, worst)
	}
	return "Requests are being served, but this needs attention: " + text + "."
}

// availability returns a sentence, with a leading blank, on whether the data can be used. It is empty
// unless nodes are dead, and all is said to be well only if nothing else is critical.
func availability(now *Cluster, critical []Finding) string {
	dead := 0
	for _, f := range critical {
		if f.What == notAlive {
			dead++
		}
	}
	switch stopped, _ := now.damage(); {
	case dead == 0:
	case len(stopped) > 0:
		return " Some records are unavailable."
	case dead == len(critical):
		return " All data can still be read and written."
	}
	return ""
}
