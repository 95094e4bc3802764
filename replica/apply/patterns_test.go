package apply

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

const level14 = int32(release.OriginalResults)

func packedText(text string) string { return string(bins.Pack(bins.ParticleString, []byte(text))) }

// replacing encodes the operation that replaces every match of a pattern.
func replacing(pattern, with string) string {
	return "\x93\x42\x92" + packedText(pattern) + packedText(with) + "\x10"
}

// lettersOfS is an expression that removes what \W matches from the bin s.
var lettersOfS = "\x95\x7f\x03\x43\x93\x42\x92\x7e\x92" + packedText(`\W`) + packedText("") + "\x10\x93\x51\x03\xa1s"

func TestPatternsFollowTheLevelOfTheEntry(t *testing.T) {
	ops := encodedOp(bins.OpWrite, bins.ParticleString, "s", "São Paulo!")
	ops = append(ops, encodedOp(bins.OpTextModify, 0, "s", replacing(`[^\w ]`, ""))...)
	ops = append(ops, encodedOp(bins.OpRead, 0, "s", "")...)
	for level, want := range map[int32]string{level13: "So Paulo", level14: "São Paulo"} {
		out := newReplica(t).atLevel(level, now, operateOn("a", kv.TTLDefault, ops)).Operated
		require.Equal(t, want, string(out.Results[0].Value))
	}
}

func TestCorrectedIndexKeepsItsRules(t *testing.T) {
	r, def := newReplica(t), bins.Index{Type: bins.ParticleString, Expression: lettersOfS}
	def.AdoptRules()
	add := &kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Def: def}
	r.atLevel(level14, now, add)
	stored, err := kv.DecodeIndexes(r.State().Indexes.AppendTo(nil))
	require.NoError(t, err)
	require.Equal(t, def, stored.All[0].Index)
	require.Equal(t, level14, stored.ReleaseLevel())
}

// ofPatterns returns writes and indexes with patterns, for the replay corpus.
func (h *history) ofPatterns() kv.Write {
	if h.IntN(12) == 0 {
		def := bins.Index{Type: bins.ParticleString, Expression: lettersOfS, Revised: true, Corrected: h.coin()}
		return &kv.Index{Slots: key.AllSlots, Def: def, Do: oneOf(h, kv.IndexAdd, kv.IndexBuild, kv.IndexDrop)}
	}
	text := oneOf(h, "São Paulo!", "un café\n", "a\r\nb\r\n", "ΣΊΣΥΦΟΣ ٣", "e\u0301 東京", "", strings.Repeat("ab ", 40))
	pattern := oneOf(h, `\W`, `^\w+$`, `\b`, `(?m)^|$`, `(?s).`, `[[:alpha:]]+`, `(?i)σ|É`, `(\S+)\s(?<x>\S+)`, `\d|a*`,
		`[a-z&&[^b]]`, `\p{Lu}\Z`, `\R`, `(a|)*?b`)
	ops := encodedOp(bins.OpWrite, bins.ParticleString, "s", text)
	on := func(code byte, bin, request string) []byte { return encodedOp(code, 0, bin, request) }
	ops = append(ops, oneOf(h,
		on(bins.OpTextRead, "s", "\x93\x10"+packedText(pattern)+string(rune(h.IntN(16)))),
		on(bins.OpTextModify, "s", replacing(pattern, oneOf(h, "", "<$0>", "$2$10", "${x}", `\$\u00e9`))),
		on(bins.OpTextModify, "s", "\x93\x33"+string(rune(h.IntN(16)))+packedText("x")), // overwrite
		on(bins.OpExpWrite, "n", "\x92"+lettersOfS+"\x00"),
	)...)
	return operateOn(fmt.Sprint(h.IntN(4)), kv.TTLDefault, ops)
}
