package query

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"strings"

	"github.com/arionkv/arion/internal/cursor"
)

// ErrToken is the error of a token that cannot be read.
var ErrToken = errors.New("the cursor is damaged, or belongs to another query")

const tokenVersion = 0x10

// noteMark precedes a note, in the place of the setbacks. Earlier releases take the rest for progress that they cannot
// open, and go on at the bound.
const noteMark = 0xFF

// Token is where a read of several records goes on. It outlasts splits and failovers, since no server keeps anything
// for it. See docs/formats/queries.md.
//
// Its checksum catches mistakes. It need not stop a forger: a token only narrows a selection, and shards accept only an
// index that they could have chosen themselves.
type Token struct {
	Table TableTag
	// Index is the id of the index, or 0.
	Index uint64
	// Bound is the place behind the last record that was returned. Whoever holds the token can read it.
	Bound []byte
	// Sealed, unless empty, is the progress beyond Bound, which may name records that the filter excludes; see seal.
	Sealed []byte
	// Setbacks counts the pages since Bound that could not open their progress. It is kept only with Sealed.
	Setbacks uint8
	// Note is the Table.Note of the page that has made the token.
	Note *string
}

// Encode returns the token as URL-safe text. selection is all that has to be the same when the read goes on.
func (t Token) Encode(selection []byte) string {
	b := binary.AppendUvarint([]byte{tokenVersion}, uint64(t.Table))
	b = appendField(binary.AppendUvarint(b, t.Index), t.Bound)
	if t.Note != nil {
		b = appendField(append(b, noteMark), []byte(*t.Note))
	}
	if len(t.Sealed) > 0 {
		b = append(append(b, t.Setbacks), t.Sealed...)
	}
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, checksum(selection, b)))
}

// DecodeToken reads the result of Encode. The error is ErrToken.
func DecodeToken(text string, selection []byte) (Token, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	end := len(b) - crc32.Size
	if err != nil || end < 1 || b[0] != tokenVersion || binary.BigEndian.Uint32(b[end:]) != checksum(selection, b[:end]) {
		return Token{}, ErrToken
	}
	return readToken(b[1:end])
}

// NoteOf returns the note in the cursor of a query or a change, or nil. Only the run verifies the cursor.
func NoteOf(text string) *string {
	token := strings.TrimPrefix(strings.TrimPrefix(text, sweepCursorMark), keyCursorMark)
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) <= crc32.Size || b[0] != tokenVersion {
		return nil
	}
	t, err := readToken(b[1 : len(b)-crc32.Size])
	if err != nil {
		return nil
	}
	return t.Note
}

func readToken(fields []byte) (Token, error) {
	c := cursor.New(fields, ErrToken)
	t := Token{Table: TableTag(c.UpTo(math.MaxUint32)), Index: c.Uint(), Bound: c.Field()}
	if c.Len() > 0 && c.Unread()[0] == noteMark {
		c.Byte()
		t.Note = new(string(c.Field()))
	}
	if c.Len() > 0 {
		t.Setbacks = c.Byte()
		t.Sealed = c.Rest()
	}
	return t, c.Finish()
}

func checksum(selection, body []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(selection), crc32.IEEETable, body)
}

// TableTag tells a table from others that have had its name.
// 0 stands for a table whose number is not known.
type TableTag uint32

// TagOf returns the tag of the table with a number.
func TagOf(number int64) TableTag {
	if number == 0 {
		return 0
	}
	sum := derive("tag", binary.BigEndian.AppendUint64(nil, uint64(number)))
	return TableTag(binary.BigEndian.Uint32(sum) | 1<<31)
}

// Admits reports whether a token with the tag may go on in the table with a number.
func (t TableTag) Admits(number int64) bool { return t == 0 || number == 0 || t == TagOf(number) }

func derive(purpose string, source []byte) []byte {
	sum := sha256.Sum256(append([]byte("arion token "+purpose), source...))
	return sum[:]
}

// sealPadding blurs the length of what is sealed.
const sealPadding = 32

// seal encrypts a part of a token.
func seal(key, plain []byte) []byte {
	padded := appendField(nil, plain)
	padded = append(padded, make([]byte, sealPadding-len(padded)%sealPadding)...)
	return cipherOf(key).Seal(nil, nil, padded, nil)
}

// unseal is the inverse of seal.
func unseal(key, sealed []byte) (plain []byte, ok bool) {
	padded, err := cipherOf(key).Open(nil, nil, sealed, nil)
	c := cursor.New(padded, ErrToken)
	plain = c.Field()
	return plain, err == nil && c.OK()
}

func cipherOf(key []byte) cipher.AEAD {
	block, _ := aes.NewCipher(derive("key", key))  // fails only for another length of key
	aead, _ := cipher.NewGCMWithRandomNonce(block) // fails only for another cipher
	return aead
}
