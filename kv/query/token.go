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

// OutdatedToken ends the message for a token whose checksum does not match. A checksum cannot distinguish an outdated
// token from a damaged one.
const OutdatedToken = "or was issued before the upgrade to 1.4.0 was finalized; start again without the cursor"

// ErrToken is returned for a token that cannot be decoded.
var ErrToken = errors.New("the cursor is damaged, belongs to another query, " + OutdatedToken)

const tokenVersion = 0x10

// noteMark is the byte that precedes Token.Note in an encoded token. Older releases do not support notes. They
// read this byte as Token.Setbacks, and the bytes after it as Token.Sealed. Since they cannot decrypt those
// bytes, they ignore them and resume at Token.Bound.
const noteMark = 0xFF

// nowMark is the byte that precedes Token.Now.
const nowMark = 0xFE

// A Token is the position at which a multi-record read resumes. It remains valid across splits and failovers,
// because servers keep no state for it. See docs/formats/queries.md.
//
// The checksum only detects accidental errors. It does not need to prevent forgery: a token can only narrow a
// selection, and a shard only accepts an index that it could have chosen itself.
type Token struct {
	Origin
	// Index is the ID of the index, or 0 if the read uses none.
	Index uint64
	// Bound is the position after the last record that was returned. It is not encrypted.
	Bound []byte
	// Sealed, if not empty, is the progress beyond Bound. It is encrypted because it may contain the keys of
	// records that the filter excludes; see seal.
	Sealed []byte
	// Setbacks is the number of pages since Bound that could not decrypt their saved progress. It is only
	// encoded if Sealed is not empty.
	Setbacks uint8
	// Note is the Table.Note of the Run that created the token.
	Note *string
}

// Encode returns the token as URL-safe text. The selection argument must encode all parameters of the read that
// have to stay the same when the read is resumed. It is included in the token's checksum.
func (t Token) Encode(selection []byte) string {
	b := binary.AppendUvarint([]byte{tokenVersion}, uint64(t.Table))
	b = appendField(binary.AppendUvarint(b, t.Index), t.Bound)
	if t.Now != 0 {
		b = binary.AppendUvarint(append(b, nowMark), uint64(t.Now))
	}
	if t.Note != nil {
		b = appendField(append(b, noteMark), []byte(*t.Note))
	}
	if len(t.Sealed) > 0 {
		b = append(append(b, t.Setbacks), t.Sealed...)
	}
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, checksum(selection, b)))
}

// DecodeToken decodes the output of Encode. It returns ErrToken on failure.
func DecodeToken(text string, selection []byte) (Token, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	end := len(b) - crc32.Size
	if err != nil || end < 1 || b[0] != tokenVersion || binary.BigEndian.Uint32(b[end:]) != checksum(selection, b[:end]) {
		return Token{}, ErrToken
	}
	return readToken(b[1:end])
}

// NoteOf returns the note in the cursor of a query or a Change, or nil if there is none. It does not verify
// the cursor's checksum; the Run does that.
func NoteOf(text string) *string { return peekToken(text).Note }

// peekToken decodes the token in a cursor without verifying it. It returns the zero Token if there is none.
func peekToken(text string) Token {
	token := text[strings.LastIndexByte(text, '.')+1:] // after the marks of a Change
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) <= crc32.Size || b[0] != tokenVersion {
		return Token{}
	}
	t, err := readToken(b[1 : len(b)-crc32.Size])
	if err != nil {
		return Token{}
	}
	return t
}

func readToken(fields []byte) (Token, error) {
	c := cursor.New(fields, ErrToken)
	t := Token{Origin: Origin{Table: TableTag(c.UpTo(math.MaxUint32))}, Index: c.Uint(), Bound: c.Field()}
	if c.Len() > 0 && c.Unread()[0] == nowMark {
		c.Byte()
		t.Now = int64(c.Uint())
	}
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

// TableTag distinguishes a table from other tables that have had the same name. 0 means that the table's
// number is unknown.
type TableTag uint32

// Origin identifies the table from which a token comes, and the time for which it reads.
type Origin struct {
	Table TableTag
	// Now is the time of now() in Unix nanoseconds, or 0 if the read does not use now(). Another time could widen the
	// selection. The tag therefore covers it, and cannot be forged without the table's random number.
	Now int64
}

// OriginOf returns the Origin for the table with the given number, which is 0 if it is unknown.
func OriginOf(number, now int64) Origin {
	if number == 0 {
		return Origin{Now: now}
	}
	source := binary.BigEndian.AppendUint64(nil, uint64(number))
	if now != 0 {
		source = binary.BigEndian.AppendUint64(source, uint64(now))
	}
	return Origin{TableTag(binary.BigEndian.Uint32(derive("tag", source)) | 1<<31), now}
}

// Admits reports whether a token with this origin may be used with the table that has the given number.
func (o Origin) Admits(number int64) bool {
	return o == Origin{} || number == 0 || o == OriginOf(number, o.Now)
}

func derive(purpose string, source []byte) []byte {
	sum := sha256.Sum256(append([]byte("arion token "+purpose), source...))
	return sum[:]
}

// sealPadding is the block size to which sealed data is padded, to hide its exact length.
const sealPadding = 32

// seal encrypts part of a token.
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
	block, _ := aes.NewCipher(derive("key", key))  // fails only for an invalid key length
	aead, _ := cipher.NewGCMWithRandomNonce(block) // fails only for a cipher other than AES
	return aead
}
