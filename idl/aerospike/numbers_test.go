package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Arion's client and server share these constants, so no test between the two notices a wrong one.
// The numbers here are those that Aerospike's clients use.

func requireNumbers[T ~uint8](t *testing.T, constants map[int]T) {
	for want, got := range constants {
		require.Equal(t, want, int(got))
	}
}

func TestNumbersOfResults(t *testing.T) {
	requireNumbers(t, map[int]uint8{
		0: OK, 1: ServerError, 2: NotFound, 3: WrongGeneration, 4: Parameter, 8: OutOfSpace, 9: Timeout, 10: Forbidden,
		11: Unavailable, 13: TooBig, 14: KeyBusy, 16: Unsupported, 18: Overload, 20: UnknownNamespace, 21: BinName, 25: PaidOnly,
		50: EndOfList, 51: NoSecurity, 52: SecurityOff, 54: InvalidCommand, 55: InvalidField, 60: InvalidUser, 61: UserExists, 62: InvalidPassword,
		65: InvalidCredential, 66: SessionExpired, 70: InvalidRole, 71: RoleExists, 72: InvalidPrivilege, 73: InvalidAllowList,
		75: InvalidQuota, 80: NotAuthenticated, 81: RoleViolation, 82: NotAllowListed, 83: QuotaExceeded, 100: FunctionFailed,
		151: BatchTooLarge, 200: IndexExists, 201: NoIndex, 203: IndexNotReady, 206: TooManyIndexes, 215: QueryDuplicate,
	})
}

func TestNumbersInMessages(t *testing.T) {
	requireNumbers(t, map[int]FieldType{
		0: FieldNamespace, 1: FieldSet, 2: FieldUserKey, 3: FieldVersion, 4: FieldDigest, 5: FieldTransaction, 6: FieldDeadline,
		7: FieldQueryID, 9: FieldSocketTimeout, 10: FieldRecordsPerSec, 11: FieldPartitions, 12: FieldDigests, 13: FieldMaxRecords,
		15: FieldResumeValues, 21: FieldIndexName, 22: FieldIndexRange, 23: FieldIndexContext, 24: FieldIndexExpression,
		26: FieldIndexType, 30: FieldModule, 31: FieldFunction, 32: FieldArguments, 33: FieldFunctionMode, 41: FieldBatch,
		42: FieldBatchWithSet, 43: FieldFilter, 44: FieldQueryText,
	})
	for _, bits := range []map[int]byte{
		{1: Info1Read, 2: Info1GetAll, 8: Info1Batch, 32: Info1NoBins, 128: Info1Compress},
		{1: Info2Write, 2: Info2Delete, 4: Info2GenerationEqual, 8: Info2GenerationGreater, 32: Info2CreateOnly, 128: Info2RespondAllOps},
		{1: Info3Last, 4: Info3PartitionDone, 8: Info3UpdateOnly, 16: Info3CreateOrReplace, 32: Info3ReplaceOnly},
		{1: Info4Verify, 2: Info4RollForward, 4: Info4RollBack, 16: Info4OnlyIfLocks},
	} {
		requireNumbers(t, bits)
	}
}

func TestNumbersInAdminMessages(t *testing.T) {
	requireNumbers(t, map[int]uint8{
		0: AdminAuthenticate, 1: AdminCreateUser, 2: AdminDropUser, 3: AdminSetPassword, 4: AdminChangePassword, 5: AdminGrantRoles,
		6: AdminRevokeRoles, 9: AdminQueryUsers, 10: AdminCreateRole, 11: AdminDropRole, 12: AdminGrantPrivileges,
		13: AdminRevokePrivileges, 14: AdminSetAllowList, 15: AdminSetQuotas, 16: AdminQueryRoles, 20: AdminLogin,
	})
	requireNumbers(t, map[int]FieldType{
		0: AdminUser, 1: AdminPassword, 2: AdminOldPassword, 3: AdminCredential, 4: AdminClear, 5: AdminSession, 6: AdminSessionLife,
		10: AdminRoles, 11: AdminRole, 12: AdminPrivileges, 13: AdminAllowList, 14: AdminReadQuota, 15: AdminWriteQuota,
		16: AdminReadFigures, 17: AdminWriteFigures, 18: AdminConnections,
	})
}
