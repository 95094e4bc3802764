package catalog

import (
	"maps"

	"github.com/arionkv/arion/idl/arion/fault"
)

// Each replica server gets all modules with each new Version, so that they must be small together.
const (
	maxModules      = 256
	maxModulesBytes = 2 << 20
)

// PutModule registers, replaces or removes a module of user-defined functions. The source is opaque
// here. A command that changes nothing succeeds without notifying the nodes.
type PutModule struct {
	File   string
	Source string // empty removes it
	// IfAbsent leaves a module of that name as it is.
	IfAbsent bool
}

func (c *PutModule) fields(f *codec) { f.values(&c.File, &c.Source, &c.IfAbsent) }

func (c *PutModule) apply(s *State) Result {
	if !validText(c.File) {
		return refuse(fault.Invalid, "%q is not a valid module name", c.File)
	}
	if old := s.modules[c.File]; old == c.Source || old != "" && c.IfAbsent {
		return Result{}
	}
	s.modules = maps.Clone(s.modules)
	if s.modules[c.File] = c.Source; c.Source == "" {
		delete(s.modules, c.File)
	}
	size := 0
	for _, source := range s.modules {
		size += len(source)
	}
	if len(s.modules) > maxModules || size > maxModulesBytes {
		return refuse(fault.LimitExceeded,
			"a cluster can have at most %d modules with a total of %d bytes: remove a module first", maxModules, maxModulesBytes)
	}
	s.changedForAll()
	return Result{}
}

// Modules are the sources of user-defined functions, by file name. Do not change them.
func (s *State) Modules() map[string]string { return s.modules }
