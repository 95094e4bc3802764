package oxia

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Tests of the front use this package on both ends, and would pass with any field numbers. Here are the
// fields that Oxia's clients know, from number 1 on. A question mark means that absent differs from zero.
var fieldsOfClients = map[protoreflect.Name]string{
	"ShardAssignmentsRequest":   "namespace:string",
	"ShardAssignments":          "namespaces:[]message",
	"NamespaceShardsAssignment": "assignments:[]message shard_key_router:enum",
	"ShardAssignment":           "shard:int64 leader:string int32_hash_range:message",
	"Int32HashRange":            "min_hash_inclusive:fixed32 max_hash_inclusive:fixed32",
	"WriteRequest":              "shard:?int64 puts:[]message deletes:[]message delete_ranges:[]message",
	"WriteResponse":             "puts:[]message deletes:[]message delete_ranges:[]message",
	"PutRequest": `key:string value:bytes expected_version_id:?int64 session_id:?int64 client_identity:?string partition_key:?string
		sequence_key_delta:[]uint64 secondary_indexes:[]message override_version_id:?int64 override_modifications_count:?int64`,
	"SecondaryIndex":             "index_name:string secondary_key:string",
	"PutResponse":                "status:enum version:message key:?string",
	"DeleteRequest":              "key:string expected_version_id:?int64 partition_key:?string",
	"DeleteResponse":             "status:enum",
	"DeleteRangeRequest":         "start_inclusive:string end_exclusive:string",
	"DeleteRangeResponse":        "status:enum",
	"ReadRequest":                "shard:?int64 gets:[]message",
	"ReadResponse":               "gets:[]message",
	"GetRequest":                 "key:string include_value:bool comparison_type:enum secondary_index_name:?string",
	"GetResponse":                "status:enum version:message value:?bytes key:?string secondary_index_key:?string",
	"ListRequest":                "shard:?int64 start_inclusive:string end_exclusive:string secondary_index_name:?string",
	"ListResponse":               "keys:[]string",
	"RangeScanRequest":           "shard:?int64 start_inclusive:string end_exclusive:string secondary_index_name:?string",
	"RangeScanResponse":          "records:[]message",
	"GetSequenceUpdatesRequest":  "shard:int64 key:string",
	"GetSequenceUpdatesResponse": "highest_sequence_key:string",
	"Version": `version_id:int64 modifications_count:int64 created_timestamp:fixed64 modified_timestamp:fixed64
		session_id:?int64 client_identity:?string`,
	"CreateSessionRequest":  "shard:int64 session_timeout_ms:uint32 client_identity:string",
	"CreateSessionResponse": "session_id:int64",
	"SessionHeartbeat":      "shard:int64 session_id:int64",
	"CloseSessionRequest":   "shard:int64 session_id:int64",
	"NotificationsRequest":  "shard:int64 start_offset_exclusive:?int64",
	"NotificationBatch":     "shard:int64 offset:int64 timestamp:fixed64 notifications:[]message",
	"NotificationEntry":     "key:?string value:message",
	"Notification":          "type:enum version_id:?int64 key_range_last:?string",
}

func file() protoreflect.FileDescriptor { return new(Version).ProtoReflect().Descriptor().ParentFile() }

func TestFieldsAreThoseOfTheClients(t *testing.T) {
	for message, fields := range fieldsOfClients {
		for i, want := range strings.Fields(fields) {
			f, mark := file().Messages().ByName(message).Fields().ByNumber(protoreflect.FieldNumber(i+1)), ""
			require.NotNil(t, f, "%s.%s", message, want)
			if f.Cardinality() == protoreflect.Repeated {
				mark = "[]"
			} else if f.HasOptionalKeyword() {
				mark = "?"
			}
			assert.Equal(t, want, fmt.Sprintf("%s:%s%v", f.Name(), mark, f.Kind()), message)
		}
	}
}

func TestEnumsAreThoseOfTheClients(t *testing.T) {
	for enum, names := range map[protoreflect.Name]string{
		"ShardKeyRouter":    "UNKNOWN XXHASH3",
		"KeyComparisonType": "EQUAL FLOOR CEILING LOWER HIGHER",
		"Status":            "OK KEY_NOT_FOUND UNEXPECTED_VERSION_ID SESSION_DOES_NOT_EXIST",
		"NotificationType":  "KEY_CREATED KEY_MODIFIED KEY_DELETED KEY_RANGE_DELETED",
	} {
		for i, want := range strings.Fields(names) {
			require.EqualValues(t, want, file().Enums().ByName(enum).Values().ByNumber(protoreflect.EnumNumber(i)).Name())
		}
	}
}
