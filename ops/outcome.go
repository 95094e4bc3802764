package ops

// OutcomeUnknown is the suffix of the error of a text command that may have been carried out
// nevertheless. Such commands have no status codes, so these words are part of the protocol: the
// shell matches them to choose its exit status.
const OutcomeUnknown = "whether this took effect is unknown"

// Repeatable reports whether a text command of the meta servers may be sent again when its outcome
// is unknown. One that starts a job may not, since the job may be over by then: a shard would be halved a
// second time, a load would overwrite what clients have written since, and one more backup would push an
// older one out. A restore is the exception, as the table that it has made refuses a second one.
func Repeatable(command string) bool {
	return command != "shard.split" && command != "bulk_load.start" && command != "backup.create"
}
