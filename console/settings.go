package console

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// settingView describes a table setting and the input control that the console uses to edit it.
type settingView struct {
	Name    string `json:"name"`
	Form    string `json:"form"`
	Default string `json:"default"`
	Meaning string `json:"meaning"`
	// Input is the kind of input control: text, choice, seconds, milliseconds, bytes, request_limit or
	// byte_limit. It is "fixed" for a read-only setting, which is chosen at table creation or maintained by a
	// command.
	Input   string   `json:"input"`
	Choices []string `json:"choices,omitempty"`
}

var (
	fixedSettings = []string{
		setting.ModelName, setting.KeyOrderName, setting.PythonShardsName, setting.Shards, setting.RestoredFrom,
		setting.BulkLoadName, setting.DuplicateTo, setting.IndexesName, setting.NamedAt,
	}
	// choiceForm matches a Form that lists choices, such as "none, writes or all".
	choiceForm = regexp.MustCompile(`^\w+(, \w+)* or \w+$`)
)

// viewOfSetting builds a setting's view. It derives the input control from Setting.Form, so new settings need
// no change here.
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

// settings serves the list of all table settings.
func settings(w http.ResponseWriter, _ *http.Request) {
	var all []settingView
	for _, s := range setting.All {
		all = append(all, viewOfSetting(s))
	}
	answer(w, http.StatusOK, all)
}
