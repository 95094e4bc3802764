package sim

import (
	"math/rand/v2"
	"slices"
)

// generate draws a schedule: two tables, and then the given number of steps.
//
// Each seed leaves out two in five kinds of action. The others then meet each other far more
// often than they would in an even mix, and that is where faults lie (Groce et al., "Swarm
// Testing", 2012).
func generate(seed uint64, steps int) schedule {
	random := rand.New(rand.NewPCG(seed, 0))
	var urn []*action
	for i := range actions {
		if a := &actions[i]; a.name == "wait" || random.IntN(5) < 3 {
			for range a.weight {
				urn = append(urn, a)
			}
		}
	}
	s := schedule{seed: seed}
	for _, name := range []string{"t1", "t2"} {
		create := draw(random, actionNamed("create"))
		create[1] = name
		s.steps = append(s.steps, create)
	}
	focus := "t1"
	for range steps {
		next := draw(random, pick(random, urn))
		if len(next) > 1 && slices.Contains(aTable, next[1]) { // most go on with the table of the last
			if random.IntN(4) == 0 {
				focus = next[1]
			}
			next[1] = focus
		}
		s.steps = append(s.steps, next)
	}
	return s
}

func draw(random *rand.Rand, a *action) step {
	s := step{a.name}
	for _, values := range a.params {
		s = append(s, pick(random, values))
	}
	return s
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }
