package aerospike

import (
	"encoding/binary"
	"math"
)

// Admin is a request about users and roles, or an answer:
//
//	0      1           2           3           4         16
//	┌──────┬───────────┬───────────┬───────────┬─────────┬────────┐
//	│ 0 u8 │ result u8 │ command u8│ fields u8 │ 0, 12 × │ fields │   fields as in a Message
//	└──────┴───────────┴───────────┴───────────┴─────────┴────────┘
//
// An answer may have several, with an end of its own.
type Admin struct {
	Result, Command uint8
	Fields          Fields
}

const adminHeaderLen = 16

// The commands.
const (
	AdminAuthenticate     uint8 = 0
	AdminCreateUser       uint8 = 1
	AdminDropUser         uint8 = 2
	AdminSetPassword      uint8 = 3
	AdminChangePassword   uint8 = 4
	AdminGrantRoles       uint8 = 5
	AdminRevokeRoles      uint8 = 6
	AdminQueryUsers       uint8 = 9
	AdminCreateRole       uint8 = 10
	AdminDropRole         uint8 = 11
	AdminGrantPrivileges  uint8 = 12
	AdminRevokePrivileges uint8 = 13
	AdminSetAllowList     uint8 = 14
	AdminSetQuotas        uint8 = 15
	AdminQueryRoles       uint8 = 16
	AdminLogin            uint8 = 20
)

// The fields.
const (
	AdminUser         FieldType = 0
	AdminPassword     FieldType = 1 // as the client hashes it, like the next two
	AdminOldPassword  FieldType = 2
	AdminCredential   FieldType = 3
	AdminClear        FieldType = 4 // the password as it is
	AdminSession      FieldType = 5
	AdminSessionLife  FieldType = 6  // u32, seconds
	AdminRoles        FieldType = 10 // count u8, then length u8 and name of each
	AdminRole         FieldType = 11
	AdminPrivileges   FieldType = 12 // see Privilege
	AdminAllowList    FieldType = 13 // addresses and networks, with commas
	AdminReadQuota    FieldType = 14 // u32 a second, like the next
	AdminWriteQuota   FieldType = 15
	AdminReadFigures  FieldType = 16 // count u8, then u32 each, like the next
	AdminWriteFigures FieldType = 17
	AdminConnections  FieldType = 18 // u32
)

// CutAdmin reads a message, which aliases b, and leaves what is behind it.
func CutAdmin(b []byte) (a Admin, rest []byte, err error) {
	if len(b) < adminHeaderLen {
		return a, b, ErrMessage
	}
	n, ok := span(b[adminHeaderLen:], uint16(b[3]))
	if !ok {
		return a, b, ErrMessage
	}
	end := adminHeaderLen + n
	return Admin{Result: b[1], Command: b[2], Fields: Fields(b[adminHeaderLen:end:end])}, b[end:], nil
}

// AppendTo appends the message.
func (a *Admin) AppendTo(dst []byte) []byte {
	count := byte(0)
	for f := a.Fields; len(f) > 0; f = f[4+binary.BigEndian.Uint32(f):] {
		count++
	}
	dst = append(dst, 0, a.Result, a.Command, count)
	return append(append(dst, make([]byte, adminHeaderLen-4)...), a.Fields...)
}

// AppendNames makes the value of a field with names. The protocol counts in single bytes, so names
// beyond the 255th are left out, and longer ones are cut.
func AppendNames(dst []byte, names []string) []byte {
	names = names[:min(len(names), math.MaxUint8)]
	dst = append(dst, byte(len(names)))
	for _, name := range names {
		dst = appendName(dst, name)
	}
	return dst
}

// ParseNames reads what AppendNames writes.
func ParseNames(b []byte) (names []string, ok bool) {
	if len(b) == 0 {
		return nil, false
	}
	n := int(b[0])
	for b = b[1:]; len(names) < n; {
		name, rest, ok := cutName(b)
		if !ok {
			return nil, false
		}
		names, b = append(names, name), rest
	}
	return names, true
}

// Privilege is something that a role may do. A field has their count u8, then of each the code u8 and,
// from firstScoped on, length u8 and namespace, length u8 and set. Empty names stand for all.
type Privilege struct {
	Code           uint8
	Namespace, Set string
}

const firstScoped = 10

// AppendPrivileges makes the value of a field with privileges, within the limits of AppendNames.
func AppendPrivileges(dst []byte, all []Privilege) []byte {
	all = all[:min(len(all), math.MaxUint8)]
	dst = append(dst, byte(len(all)))
	for _, p := range all {
		if dst = append(dst, p.Code); p.Code >= firstScoped {
			dst = appendName(appendName(dst, p.Namespace), p.Set)
		}
	}
	return dst
}

// ParsePrivileges reads what AppendPrivileges writes. An empty field has none.
func ParsePrivileges(b []byte) (all []Privilege, ok bool) {
	if len(b) == 0 {
		return nil, true
	}
	n := int(b[0])
	for b = b[1:]; len(b) > 0; {
		p := Privilege{Code: b[0]}
		if b = b[1:]; p.Code >= firstScoped {
			p.Namespace, b, _ = cutName(b) // if it fails, so does the next
			if p.Set, b, ok = cutName(b); !ok {
				return nil, false
			}
		}
		all = append(all, p)
	}
	return all, len(all) == n
}

func appendName(dst []byte, name string) []byte {
	name = name[:min(len(name), math.MaxUint8)]
	return append(append(dst, byte(len(name))), name...)
}

func cutName(b []byte) (name string, rest []byte, ok bool) {
	if len(b) == 0 || len(b)-1 < int(b[0]) {
		return "", nil, false
	}
	end := 1 + int(b[0])
	return string(b[1:end]), b[end:], true
}
