// Package generation distinguishes the current id of an ordered table from the ids that the table had before a
// swap. It does so with a small generation number, which fits into the few unused bits of an Oxia shard id. See
// docs/design/0033-names-and-members.md.
package generation

// Bits is the width of a generation number, in bits.
const Bits = 6

// cycle is the number of swaps after which generation numbers repeat. The catalog's commands depend on this
// value.
const cycle = 1<<Bits - 1

// Of returns a table's generation number. The first argument is the table's original id, and the second is the
// id under which clients are currently routed to the table. The result is 0 until the table is first swapped
// with another table.
func Of(own, route int32) int32 {
	if route == own {
		return 0
	}
	return 1 + route%cycle
}

// NextRoute returns the lowest unused route id that gives the table its next generation number. The free
// argument is the first unused id; the other arguments are the same as for Of.
func NextRoute(own, route, free int32) int32 {
	for route != own && free%cycle != (route+1)%cycle {
		free++
	}
	return free
}
