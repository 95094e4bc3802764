// Package sim runs whole clusters in virtual time, under generated client work, faults and
// operator actions, and judges them by one model. docs/internals/simulation.md says how to use it.
//
// A seed becomes a schedule (generate.go, schedule.go), which is a list of the actions in
// actions.go. A run (run.go) carries them out one after the other:
//
//	faults.go, halfdead.go, slow.go    what goes wrong, in the background
//	storm.go, progress.go, pressure.go faults and loads with checks of their own
//	tables.go, bulkload.go, backups.go what the operator does, through the shell (shell.go)
//	duplicates.go, nodes.go
//	clients.go, bank.go, ledger.go     what clients do meanwhile, through records.go, redis.go, bins.go and ordered.go
//	queries.go, filtering.go           the same calls as queries and changes by filter
//	pinned.go                          clients that choose their server, on both sides of a fault
//	copies.go                          the change feed and the embedded copy that follow each table
//
// The model (model.go) knows which table has which name, and every call made on it (history.go).
// checks.go and doctor.go compare the clusters with it. shrink.go shortens a schedule that fails.
//
// twins.go and the table of crossings (crossings_test.go) run without faults, in a lab (lab.go). All runs
// shrink the limits from which a hash counts as large (scale.go).
//
// filefaults_test.go fails each file operation of a fixed workload once. The flag -sim.file-faults=. runs all cases.
package sim
