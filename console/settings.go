package console

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// settingView describes a table setting, and the form in which the console edits it.
type settingView struct {
	Name    string `json:"name"`
	Form    string `json:"form"`
	Default string `json:"default"`
	Meaning string `json:"meaning"`
	// Input is text, choice, seconds, milliseconds, bytes, request_limit or byte_limit. It is fixed for a
	// setting that is chosen when the table is created, or that a command maintains.
	Input   string   `json:"input"`
	Choices []string `json:"choices,omitempty"`
}

var (
	fixedSettings = []string{
		setting.ModelName, setting.KeyOrderName, setting.PythonShardsName, setting.Shards, setting.RestoredFrom,
		setting.BulkLoadName, setting.DuplicateTo, setting.IndexesName,
	}
	// choiceForm matches a form such as "none, writes or all".
	choiceForm = regexp.MustCompile(`^\w+(, \w+)* or \w+$`)
)

// viewOfSetting derives the input from the setting's form, so that a new setting needs no entry here.
func viewOfSetting(s setting.Setting) settingView {
	v := settingView{Name: s.Name, Form: s.Form, Default: s.Default, Meaning: s.Meaning, Input: "text"}
	switch {
	case slices.Contains(fixedSettings, s.Name):
		v.Input = "fixed"
	case choiceForm.MatchString(s.Form):
		v.Input, v.Choices = "choice", strings.Split(strings.Replace(s.Form, " or ", ", ", 1), ", ")
	case strings.HasPrefix(s.Form, "seconds,"):
		v.Input = "seconds"
	case strings.HasPrefix(s.Form, "milliseconds"):
		v.Input = "milliseconds"
	case strings.HasPrefix(s.Form, "bytes"):
		v.Input = "bytes"
	case strings.Contains(s.Form, "*reject*") && strings.HasSuffix(s.Name, "_by_size"):
		v.Input = "byte_limit"
	case strings.Contains(s.Form, "*reject*"):
		v.Input = "request_limit"
	}
	return v
}

// settings answers with what can be set for a table.
func settings(w http.ResponseWriter, _ *http.Request) {
	var all []settingView
	for _, s := range setting.All {
		all = append(all, viewOfSetting(s))
	}
	answer(w, http.StatusOK, all)
}
