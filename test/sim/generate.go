package sim

import "math/rand/v2"

// generate draws a schedule: two tables, and then the given number of steps.
//
// Each seed leaves out about half of the kinds of action. The others then meet each other far more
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
	for range steps {
		s.steps = append(s.steps, draw(random, pick(random, urn)))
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
