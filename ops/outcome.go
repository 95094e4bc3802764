package ops

// OutcomeUnknown ends the error of a text command that may have been carried out nevertheless.
// Such commands have no codes.
const OutcomeUnknown = "whether this took effect is unknown"
