package ops

// OutcomeUnknown is the suffix of the error of a text command that may have been carried out
// nevertheless. Such commands have no status codes, so these words are part of the protocol: the
// shell matches them to choose its exit status.
const OutcomeUnknown = "whether this took effect is unknown"

// Repeatable reports whether a text command of the meta servers may be sent again when its outcome
// is unknown. A split may be over by then, and the shard would be halved a second time.
func Repeatable(command string) bool { return command != "shard.split" }
