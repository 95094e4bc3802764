package aerospike

import (
	"cmp"
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
)

// Subcodes of the errors that the front itself detects.
const (
	subcodeTTL      = 1 // for result code Parameter
	subcodeLocked   = 1 // for result code txn.Blocked outside a transaction
	subcodeOtherTxn = 2 // for result code txn.Blocked in another transaction
)

var invalidTTL = aerospike.Details{Subcode: subcodeTTL, Message: "the time to live must be at most ten years"}

func invalidExpression(err error) aerospike.Details {
	return aerospike.Details{Message: err.Error(), InExpression: true}
}

// undecided returns the failure of a read whose filter or operation could not be evaluated for a record. It also logs
// the record, since most clients do not ask for error details.
func (f *Front) undecided(namespace, set, digest []byte, cause error) (uint8, aerospike.Details) {
	err := fmt.Errorf("namespace %s, set %q, digest %x: %w", namespace, set, digest, cause)
	const what = "refused a read"
	f.throttle.Log(f.o.Log.WithError(err), logrus.WarnLevel, what, what)
	return aerospike.Parameter, aerospike.Details{Message: err.Error()}
}

// resultMessages holds the default message for each result code. It is used when an error has no more
// specific message.
var resultMessages = map[uint8]string{
	aerospike.ServerError:      "internal server error; see the server log",
	aerospike.WrongGeneration:  "the record's generation does not match the expected generation",
	aerospike.Parameter:        "the request has an invalid parameter",
	row.RecordExists:           "the record already exists",
	bins.BinExists:             "the bin already exists",
	aerospike.OutOfSpace:       "the server is out of disk space",
	aerospike.Timeout:          "the request timed out; a write may have been applied",
	aerospike.Forbidden:        "this type of request is disabled for the namespace",
	aerospike.Unavailable:      "the partition is unavailable",
	bins.BinType:               "the operation is incompatible with the bin's type",
	aerospike.TooBig:           "the record is too large",
	aerospike.KeyBusy:          "the record is busy; retry the request",
	aerospike.Unsupported:      "the request uses a feature that is not supported",
	bins.BinNotFound:           "the bin does not exist",
	aerospike.Overload:         "the server is overloaded; retry the request",
	row.KeyMismatch:            "the key does not match the key stored with the record",
	aerospike.UnknownNamespace: "the namespace does not exist",
	aerospike.BinName:          "a bin name is too long",
	bins.ElementNotFound:       "the element does not exist",
	bins.ElementExists:         "the element already exists",
	bins.NotApplicable:         "the operation cannot be applied to the value",
	row.FilteredOut:            "the record does not match the filter",
	aerospike.RoleViolation:    "the user lacks the privilege for this request",
	aerospike.QuotaExceeded:    "the user's quota is exceeded",
	txn.Blocked:                "the record is locked by a transaction",
	txn.VersionMismatch:        "the record has changed since the transaction read it",
	txn.Expired:                "the transaction has expired",
	txn.TooManyWrites:          "the transaction writes too many records",
	txn.Committed:              "the transaction is already committed",
	txn.Aborted:                "the transaction is already aborted",
	txn.AlreadyLocked:          "the transaction has already locked the record",
	aerospike.BatchTooLarge:    "the batch has too many rows",
	bins.GeoInvalid:            "the GeoJSON value is not valid",
	aerospike.NoIndex:          "no index matches the query",
	aerospike.IndexNotReady:    "the index is still being built",
	aerospike.QueryDuplicate:   "a job with this id is already running",
}

// subcodeMessages holds the messages for errors from evaluating operations and expressions, keyed by result
// code and subcode.
var subcodeMessages = map[[2]uint8]string{
	{bins.Parameter, bins.SubBitOffset}:       "the bit offset is out of bounds",
	{bins.Parameter, bins.SubBitSize}:         "the number of bits is out of bounds",
	{bins.Parameter, bins.SubBinCount}:        "the record has too many bins",
	{bins.Parameter, bins.SubPattern}:         "the regular expression or its replacement is not valid",
	{bins.Parameter, bins.SubTextIndex}:       "the position is outside the string",
	{bins.Parameter, bins.SubUTF8}:            "an argument is not valid UTF-8",
	{bins.NotApplicable, bins.SubIndex}:       "the index is out of bounds",
	{bins.NotApplicable, bins.SubRank}:        "the rank is out of bounds",
	{bins.NotApplicable, bins.SubBoundedList}: "the write is past the end of a bounded list",
	{bins.NotApplicable, bins.SubConversion}:  "the string cannot be converted to a number",
	{bins.NotApplicable, bins.SubUTF8}:        "the value is not valid UTF-8",
	{bins.NotApplicable, bins.SubBase64}:      "the string is not valid base64",
}

// fail saves the error details for the command's next reply, and returns code.
func (c *command) fail(code uint8, cause aerospike.Details) uint8 {
	c.cause = cause
	return code
}

// fail saves the error details of the current request and returns code. The refuse and last methods add the
// details to the reply.
func (s *session) fail(code uint8, cause aerospike.Details) uint8 {
	s.cause = cause
	return code
}

// addDetails adds error details to a reply, at the level of detail that the client requested. NotFound is a
// normal outcome and gets no details.
func addDetails(answer *aerospike.Message, level aerospike.DetailLevel, d aerospike.Details) {
	if level == aerospike.DetailNone || answer.Result == aerospike.OK || answer.Result == aerospike.NotFound {
		return
	}
	if answer.Result == txn.Blocked {
		d.Subcode = cmp.Or(d.Subcode, subcodeLocked)
	}
	d.Message = cmp.Or(d.Message, resultMessages[answer.Result], fmt.Sprint("result ", answer.Result))
	if encoded := d.Encode(level); encoded != nil {
		answer.AddField(aerospike.FieldErrorDetails, encoded)
	}
}
