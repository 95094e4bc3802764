package image

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// guide is the first block of a page in some language.
type guide struct{ page, language, prints string }

var (
	goGuide      = guide{"guides/go.md", "go", "Ada\n"}
	recordGuides = []guide{
		goGuide,
		{"guides/thrift.md", "python", "b'Ada'\n"},
		{"guides/http.md", "", `{"count":2}`},
		{"guides/redis.md", "", "Ada"},
		{"guides/redis.md", "python", "{'name': 'Ada', 'visits': '2'}\n"},
	}
	administeringGuides = []guide{
		{"start/shell-tour.md", "sh", `"Bob"`},
		{"guides/python.md", "python", "order/1042 300\n[1, 300]\n300\n"},
	}

	codeBlock   = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
	afterPrompt = regexp.MustCompile(`(?m)^\$ (.*\n)(?:[^$].*\n)*`)
)

func (g guide) source(t *testing.T) string {
	for _, block := range codeBlock.FindAllStringSubmatch(read(t, checkout+"docs/"+g.page), -1) {
		if block[1] == g.language {
			return afterPrompt.ReplaceAllString(block[2], "$1")
		}
	}
	t.Fatalf("%s has no block marked %q", g.page, g.language)
	return ""
}

const goProgram = `package main

import (
	"context"
	"fmt"
	"os"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
)

func main() {
	if err := example(context.Background()); err != nil {
		panic(err)
	}
}

func example(ctx context.Context) error {
	%s
	return err
}
`

// prepareGuides compiles what the guides need into dir.
func prepareGuides(t *testing.T, dir string) {
	for _, g := range slices.Concat(recordGuides, administeringGuides) {
		g.source(t) // Go's test cache sees only what this process reads
	}
	body := strings.ReplaceAll(goGuide.source(t), `"127.0.0.1:34601"`, `os.Getenv("ARION_META")`)
	require.NoError(t, os.WriteFile(dir+"/guide.go", fmt.Appendf(nil, goProgram, body), 0o600))
	run(t, "go", "build", "-trimpath", "-o", dir+"/go-guide", dir+"/guide.go")
	run(t, "thrift", "--gen", "py", "-out", dir, checkout+"idl/thrift/store.thrift")
}

// runGuides changes only the host in each program, and leaves out the start of a onebox.
func runGuides(t *testing.T, host string, guides []guide) {
	toHost := strings.NewReplacer("127.0.0.1", host, "arion onebox", "# arion onebox",
		"redis-cli", "redis-cli -h "+host, "Redis(", `Redis("`+host+`", `)
	for _, g := range guides {
		source := toHost.Replace(g.source(t))
		cmd := exec.Command("bash", "-ec", source)
		switch g.language {
		case "go":
			cmd = exec.Command("go-guide")
		case "python":
			cmd = exec.Command("/usr/bin/python3", "-c", source)
		}
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "ARION_META="+host+":34601")
		require.Contains(t, output(t, cmd), g.prints, g.page)
	}
}

// networkChanged finds ERR_NETWORK_CHANGED in Chromium's network log. Chromium aborts its requests with that error when
// the machine gains an address, as it does shortly after a container has started.
var networkChanged = regexp.MustCompile(`"net_error":-21\b`)

// requireConsoleShowsRecords looks for the record of the Go guide. Chromium runs as root only without its sandbox.
func requireConsoleShowsRecords(t *testing.T, host string) {
	for {
		dir := t.TempDir()
		page := run(t, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run",
			"--disable-background-networking", "--disable-component-update", "--user-data-dir="+dir,
			"--log-net-log="+dir+"/net.json", "--virtual-time-budget=3000", "--dump-dom",
			"http://"+host+":34601/console/#/data/temp")
		if !networkChanged.MatchString(read(t, dir+"/net.json")) {
			require.Contains(t, page, "user-1")
			return
		}
		t.Log("loading the page again after ERR_NETWORK_CHANGED")
	}
}
