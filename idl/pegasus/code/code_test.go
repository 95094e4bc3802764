package code

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTableIsComplete(t *testing.T) {
	for c := OK; c < count; c++ {
		e := table[c]
		require.True(t, strings.HasPrefix(e.name, "ERR_"), "code %d has no name", c)
		require.NotEmpty(t, e.text, e.name)
		require.LessOrEqual(t, len(e.name), 47, e.name)
		got, ok := Parse(c.String())
		require.True(t, ok, e.name)
		require.Equal(t, c, got)
		require.Equal(t, c == OK, c.Class() == ClassOK, e.name)
	}
	require.Len(t, byName, int(count), "two codes share a name")
}

// The numbers end up in metrics and test data; this catches a row put in the
// middle.
func TestNumbersStay(t *testing.T) {
	for c, want := range map[Code]int{OK: 0, Unknown: 1, Timeout: 5, Busy: 7, InvalidState: 17, DiskInsufficient: 72, LearnerNotFound: 73, ThreadInterrupted: 89} {
		require.Equal(t, want, int(c), c.String())
	}
}

func TestClass(t *testing.T) {
	for _, tc := range []struct {
		code Code
		want Class
		safe bool
	}{
		{OK, ClassOK, true},
		{Busy, ClassRetryHere, true},
		{InvalidState, ClassRetryElsewhere, true},
		{Timeout, ClassUnknownOutcome, true},
		{InvalidParameters, ClassPermanent, true},
		{DiskIOError, ClassPermanent, false},
		{SessionReset, ClassUnknownOutcome, false},
		{Code(9999), ClassUnknownOutcome, true},
	} {
		t.Run(tc.code.String(), func(t *testing.T) {
			require.Equal(t, tc.want, tc.code.Class())
			require.Equal(t, tc.safe, tc.code.FrameSafe())
		})
	}
}

func TestParseUnknown(t *testing.T) {
	for _, name := range []string{"", "ERR_", "OK", "err_ok", "ERR_NO_SUCH_THING"} {
		c, ok := Parse(name)
		require.False(t, ok, name)
		require.Equal(t, Unknown, c, name)
	}
}

func TestError(t *testing.T) {
	err := fmt.Errorf("set: %w", Errorf(Busy, "%d calls queued", 7))
	require.EqualError(t, err, "set: ERR_BUSY: 7 calls queued")
	require.Equal(t, Busy, Of(err))
	require.ErrorIs(t, err, &Error{Code: Busy})
	require.NotErrorIs(t, err, &Error{Code: Timeout})
	require.Equal(t, OK, Of(nil))
	require.Equal(t, Unknown, Of(errors.New("boom")))
	require.EqualError(t, &Error{Code: Timeout}, "ERR_TIMEOUT")
}

func TestStatusString(t *testing.T) {
	require.Equal(t, "Ok", StatusOK.String())
	require.Equal(t, "TryAgain", StatusTryAgain.String())
	require.Equal(t, "Status(14)", Status(14).String())
	require.Equal(t, "Status(-1)", Status(-1).String())
}

// At a name that it does not know, Pegasus's Go client stops reading the connection.
func TestNamesThatSomeClientLacksAreNotSafe(t *testing.T) {
	var unsafe []string
	for c := range Code(count) {
		if !c.FrameSafe() {
			unsafe = append(unsafe, strings.TrimPrefix(c.String(), "ERR_"))
		}
	}
	require.ElementsMatch(t, strings.Fields(`LEARNER_NOT_FOUND DIR_NOT_EMPTY FS_INTERNAL IGNORE_BAD_DATA MOCK_INTERNAL
		RETRY_EXHAUSTED SYNC_RANGER_POLICIES_FAILED RANGER_PARSE_ACL RANGER_POLICIES_NO_NEED_UPDATE RDB_CORRUPTION
		DISK_IO_ERROR CURL_FAILED DUP_EXIST HTTP_ERROR NOT_MATCHED SESSION_RESET THREAD_INTERRUPTED`), unsafe)
}

// A misspelt name would parse here, and make every other client drop its connection.
func TestSafeNamesAreSpeltAsClientsKnowThem(t *testing.T) {
	for _, name := range strings.Fields(`OK UNKNOWN SERVICE_NOT_FOUND SERVICE_ALREADY_RUNNING IO_PENDING TIMEOUT SERVICE_NOT_ACTIVE BUSY
		NETWORK_INIT_FAILED FORWARD_TO_OTHERS OBJECT_NOT_FOUND HANDLER_NOT_FOUND LEARN_FILE_FAILED GET_LEARN_STATE_FAILED
		INVALID_VERSION INVALID_PARAMETERS CAPACITY_EXCEEDED INVALID_STATE INACTIVE_STATE NOT_ENOUGH_MEMBER FILE_OPERATION_FAILED
		HANDLE_EOF WRONG_CHECKSUM INVALID_DATA INVALID_HANDLE INCOMPLETE_DATA VERSION_OUTDATED PATH_NOT_FOUND PATH_ALREADY_EXIST
		ADDRESS_ALREADY_USED STATE_FREEZED LOCAL_APP_FAILURE BIND_IOCP_FAILED NETWORK_START_FAILED NOT_IMPLEMENTED
		CHECKPOINT_FAILED WRONG_TIMING NO_NEED_OPERATE CORRUPTION TRY_AGAIN CLUSTER_NOT_FOUND CLUSTER_ALREADY_EXIST
		SERVICE_ALREADY_EXIST INJECTED REPLICATION_FAILURE APP_EXIST APP_NOT_EXIST BUSY_CREATING BUSY_DROPPING NETWORK_FAILURE
		UNDER_RECOVERY OPERATION_DISABLED EXPIRED LOCK_ALREADY_EXIST HOLD_BY_OTHERS RECURSIVE_LOCK NO_OWNER NODE_ALREADY_EXIST
		INCONSISTENT_STATE ARRAY_INDEX_OUT_OF_RANGE APP_DROPPED ZOOKEEPER_OPERATION CHILD_REGISTERED INGESTION_FAILED
		UNAUTHENTICATED KRB5_INTERNAL SASL_INTERNAL SASL_INCOMPLETE ACL_DENY SPLITTING PARENT_PARTITION_MISUSED CHILD_NOT_READY
		DISK_INSUFFICIENT`) {
		c, known := Parse("ERR_" + name)
		require.True(t, known && c.FrameSafe(), name)
	}
}
