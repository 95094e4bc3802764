package ops

// OutcomeUnknown is the suffix of the error of a text command that may have been carried out
// nevertheless. Such commands have no status codes, so these words are part of the protocol: the
// shell matches them to choose its exit status.
const OutcomeUnknown = "whether this took effect is unknown"
