package service

import (
	"context"
	"fmt"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// putModule serves udf.put. The source is stored without being compiled here.
func (s *Service) putModule(ctx context.Context, _ *catalog.State, args []string) (string, error) {
	if len(args) != 2 {
		return "", errArguments
	}
	_, err := s.commit(ctx, &catalog.PutModule{File: args[0], Source: args[1]})
	return "", err
}

// restoreModules adds the Lua modules of a backup, if t is of the model that uses them. Modules
// belong to the whole cluster, so one that exists is never replaced: other tables may depend on it.
// Each is committed by itself, and after an error some may have been added.
func (s *Service) restoreModules(ctx context.Context, from setting.Source, t *backup.Table) error {
	if v, _ := setting.Parse(t.Envs); v.Model != setting.ModelBins {
		return nil
	}
	at, err := s.o.Stores.Open(from.URL)
	if err != nil {
		return err
	}
	m, err := backup.Read(ctx, at, from.Backup)
	if err != nil {
		return err
	}
	for file, source := range m.Modules {
		if _, err := s.commit(ctx, &catalog.PutModule{File: file, Source: source, IfAbsent: true}); err != nil {
			return fmt.Errorf("the table is being restored, but not the Lua module %s: %w", file, err)
		}
	}
	return nil
}
