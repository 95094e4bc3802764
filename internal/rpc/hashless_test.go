package rpc

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
)

// knownToPypegasus3 are error names that release 0.0.1.1 of that package can read, without their prefix.
const knownToPypegasus3 = `OK UNKNOWN SERVICE_NOT_FOUND SERVICE_ALREADY_RUNNING IO_PENDING TIMEOUT SERVICE_NOT_ACTIVE
	BUSY NETWORK_INIT_FAILED FORWARD_TO_OTHERS OBJECT_NOT_FOUND HANDLER_NOT_FOUND LEARN_FILE_FAILED
	GET_LEARN_STATE_FAILED INVALID_VERSION INVALID_PARAMETERS CAPACITY_EXCEEDED INVALID_STATE INACTIVE_STATE
	NOT_ENOUGH_MEMBER FILE_OPERATION_FAILED HANDLE_EOF WRONG_CHECKSUM INVALID_DATA INVALID_HANDLE INCOMPLETE_DATA
	VERSION_OUTDATED PATH_NOT_FOUND PATH_ALREADY_EXIST ADDRESS_ALREADY_USED STATE_FREEZED LOCAL_APP_FAILURE
	BIND_IOCP_FAILED NETWORK_START_FAILED NOT_IMPLEMENTED CHECKPOINT_FAILED WRONG_TIMING NO_NEED_OPERATE CORRUPTION
	TRY_AGAIN CLUSTER_NOT_FOUND CLUSTER_ALREADY_EXIST`

func TestHashlessClientGetsOnlyNamesThatItKnows(t *testing.T) {
	for c := range code.Code(maxCodes) {
		sent := forHashless(c)
		require.Contains(t, strings.Fields(knownToPypegasus3), strings.TrimPrefix(sent.String(), "ERR_"), c)
		require.Equal(t, c.Class() == code.ClassUnknownOutcome, sent.Class() == code.ClassUnknownOutcome, c)
	}
}
