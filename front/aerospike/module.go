package aerospike

import (
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/front/aerospike/udf"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/replica/route"
)

const (
	// maxModuleBytes bounds a module, which each request compiles.
	maxModuleBytes = 256 << 10
	// moduleHash is the command by which servers ask each other which version of a module they have.
	moduleHash = "arion-udf-hash"
)

var (
	moduleName   = regexp.MustCompile(`^[\w$-][\w$./-]{0,120}\.lua$`)
	compilerLine = regexp.MustCompile(`(?s)^.*?:(\d+): (.*)$`)
)

func encoded(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func hashOf(source string) string { return fmt.Sprintf("%x", sha1.Sum([]byte(source))) }

// modules returns all modules if the caller may read or administer any table, and otherwise none.
func (s *session) modules() map[string]string {
	if g := s.front.o.Guard; g.On() && !g.MayAnywhere(s.who, acl.Read) && !g.MayAnywhere(s.who, acl.Metadata) {
		return nil
	}
	return s.front.o.Modules()
}

func (s *session) listModules(*view, *question) string {
	var b strings.Builder
	all := s.modules()
	for _, file := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&b, "filename=%s,hash=%s,type=LUA;", file, hashOf(all[file]))
	}
	return b.String()
}

func (s *session) getModule(_ *view, q *question) string {
	if source, ok := s.modules()[q.keys["filename"]]; ok {
		return "type=LUA;content=" + encoded(source) + ";"
	}
	return "error=not_found"
}

func (s *session) moduleHash(_ *view, q *question) string {
	return hashOf(s.modules()[q.keys["filename"]])
}

// putModule answers udf-put. The source is checked in an interpreter before it is stored, so a
// module that does not compile never replaces a working one.
func (s *session) putModule(_ *view, q *question) string {
	file, source, err := moduleOf(q)
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	if !s.front.functions.interpreters.acquire(time.Now().Add(route.RetryTimeout)) {
		return infoError(aerospike.Overload, "all Lua interpreters are busy; try again")
	}
	err = udf.Check(file, source)
	s.front.functions.interpreters.release()
	if err != nil {
		line, text := "0", err.Error()
		if m := compilerLine.FindStringSubmatch(err.Error()); m != nil {
			line, text = m[1], m[2]
		}
		return fmt.Sprintf("error=compile_error;file=%s;line=%s;message=%s", file, line, encoded(text))
	}
	return s.storeModule(file, source)
}

func moduleOf(q *question) (file, source string, err error) {
	b, err := base64.StdEncoding.DecodeString(q.keys["content"])
	switch kind := q.keys["udf-type"]; {
	case !moduleName.MatchString(q.keys["filename"]):
		err = errors.New("a module's file name must contain only letters, digits and _-$./ and must end in .lua")
	case kind != "" && kind != "0" && !strings.EqualFold(kind, "LUA"):
		err = errors.New("only Lua modules are supported")
	case q.keys["content-len"] != "" && q.keys["content-len"] != strconv.Itoa(len(q.keys["content"])):
		err = errors.New("content-len does not match the length of content")
	case err != nil || len(b) == 0 || len(b) > maxModuleBytes || !utf8.Valid(b):
		err = fmt.Errorf("a module's content must be 1 to %d bytes of UTF-8, base64-encoded", maxModuleBytes)
	}
	return q.keys["filename"], string(b), err
}

func (s *session) removeModule(_ *view, q *question) string {
	return s.storeModule(q.keys["filename"], "")
}

// storeModule stores a module in the catalog, or removes it if source is empty. It then waits
// briefly for the other servers to have the same version. Clients only wait for the file name to
// appear, so after a replacement they could otherwise call the old functions.
func (s *session) storeModule(file, source string) string {
	if err := s.front.o.PutModule(file, source); err != nil {
		return editAnswer(err)
	}
	s.awaitEverywhere(moduleHash+":filename="+file, func(hash string) bool { return hash == hashOf(source) })
	return "ok"
}

const (
	// refreshCatalog is the command by which a server tells another that the catalog has changed.
	refreshCatalog = "arion-refresh"
	// spreadTimeout is below the second for which clients wait for an answer.
	spreadTimeout = 800 * time.Millisecond
)

// awaitEverywhere prompts all nodes to refresh the catalog, then polls until every reachable node
// gives command a wanted answer. It is best effort and gives up silently after spreadTimeout.
func (s *session) awaitEverywhere(command string, wanted func(answer string) bool) {
	until := time.Now().Add(spreadTimeout)
	s.front.o.Refresh()
	s.askPeers(refreshCatalog, until)
	for ; time.Now().Before(until); time.Sleep(lookAgain) {
		v := s.view()
		answers, _ := s.askPeers(command, until)
		if !slices.ContainsFunc(append(answers, s.tell(&v, command)), func(a string) bool { return !wanted(a) }) {
			return
		}
	}
}
