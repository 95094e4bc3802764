package api

// What the tests of package api_test look at. They cannot be in this one, which metatest imports.
var (
	SetLoad       = (*Service).setLoad
	ShardsFor     = (*Service).shardsFor
	Survivor      = (*Service).survivor
	TermOf        = (*Service).termOf
	CheckSettings = checkSettings
	Controlled    = controlled
	TablesBack    = tablesBack
)

const (
	BuildTimeout   = buildTimeout
	ConfirmTimeout = confirmTimeout
	LoadAskTimeout = loadAskTimeout
	OldPlan        = oldPlan
	PresentTimeout = presentTimeout
)

var SkippedTableIDsOf = skippedTableIDsOf
