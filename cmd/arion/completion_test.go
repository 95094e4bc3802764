package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// Readline parts words at = and :, which addresses and flags have in them.
func TestBashFallbackJoinsWords(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		skip.Missing(t, "bash")
	}
	for _, tc := range []struct{ line, words, want string }{
		{"arion --meta h:1 node drain ", `arion --meta h : 1 node drain ""`, "[arion][--meta][h:1][node][drain][] cword=5 prev=drain cur="},
		{"arion --meta=h:1  get a:b", `arion --meta = h : 1 get a : b`, "[arion][--meta=h:1][get][a:b] cword=3 prev=get cur=a:b"},
		{"arion ta", `arion ta`, "[arion][ta] cword=1 prev=arion cur=ta"},
		{"arion x=", `arion x =`, "[arion][x=] cword=1 prev=arion cur=x="},
	} {
		script := bashFallback + `COMP_LINE='` + tc.line + `' COMP_WORDS=(` + tc.words + `) COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
			_get_comp_words_by_ref -n =: cur prev words cword
			printf '[%s]' "${words[@]}"; printf ' cword=%s prev=%s cur=%s' "$cword" "$prev" "$cur"`
		out, err := exec.Command(bash, "--norc", "--noprofile", "-c", script).Output()
		require.NoError(t, err, string(out))
		require.Equal(t, tc.want, string(out), tc.line)
	}
}

func TestOnlyTheScriptForBashHasTheFallback(t *testing.T) {
	isolate(t)
	for shell, want := range map[string]bool{"bash": true, "zsh": false} {
		status, script := runLine(t, "completion "+shell)
		require.Zero(t, status)
		require.Equal(t, want, strings.HasPrefix(script, bashFallback), shell)
		require.Contains(t, script, "__complete", "Cobra's own script follows")
	}
}

func TestCompletionOffersWhatMakesSenseOutsideThePrompt(t *testing.T) {
	root, _ := newRoot()
	names := commandNames(root, nil)
	require.Subset(t, names, []string{"onebox", "get", "table"})
	for _, hidden := range []string{"use", "enable", "exit", "manual"} {
		require.NotContains(t, names, hidden)
	}
	require.Equal(t, slices.Compact(slices.Clone(names)), names, "no command of the shell doubles one of the binary")
	require.Equal(t, []string{"drain", "rebuild", "recover"}, commandNames(root, []string{"meta"}))
	require.Empty(t, commandNames(root, []string{"meta", "nope"}))
}

// The whole script runs in a bash without the package bash-completion. A function stands in for the
// binary: it prints what it is asked, and offers two addresses.
func TestBashScriptCompletesTheWordAtTheCursor(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		skip.Missing(t, "bash")
	}
	isolate(t)
	_, script := runLine(t, "completion bash")
	script += `
		exec 3>&1
		arion() { shift; printf '[%s]' "$@" >&3; printf 'db:1\ndb:2\n:4\n'; }
		compopt() { :; }
	`
	for name, tc := range map[string]struct{ readline, want string }{
		"at the end": {
			readline: `COMP_LINE='arion drain ' COMP_WORDS=(arion drain '') COMP_CWORD=2`,
			want:     "[drain][] db:1 db:2",
		},
		"after a colon, where only the port is replaced": {
			readline: `COMP_LINE='arion drain db:' COMP_WORDS=(arion drain db :) COMP_CWORD=3`,
			want:     "[drain][db:] 1 2",
		},
		"between two words": {
			readline: `COMP_LINE='arion drain  --yes' COMP_WORDS=(arion drain '' --yes) COMP_CWORD=2`,
			want:     "[drain][] db:1 db:2",
		},
		"after a quoted space": {
			readline: `COMP_LINE='arion "a *" d' COMP_WORDS=(arion '"a *"' d) COMP_CWORD=2`,
			want:     "[a *][d] db:1 db:2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			complete := tc.readline + `; __start_arion; printf ' %s' "${COMPREPLY[@]}"`
			out, err := exec.Command(bash, "--norc", "--noprofile", "-c", script+complete).Output()
			require.NoError(t, err)
			require.Equal(t, tc.want, string(out))
		})
	}
}

// The flags that name a cluster may follow the command. Their values must not count as arguments.
func TestCompletionAfterAClusterFlag(t *testing.T) {
	isolate(t)
	expect(t, "__complete set_meta_level --meta 127.0.0.1:1 li", 0, "lively")
}
