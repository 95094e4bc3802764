//go:build cgo && unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"syscall"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/arionkv/arion/cmd/arion/dirformat"
	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/cmd/arion/systemd"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/machine"
)

func newMeta() *cobra.Command {
	cmd := newServe("meta", "Run a meta server", (*config.Config).ValidateMeta, server.OpenMeta)
	cmd.AddCommand(newMetaRecover(), newMetaRebuild(), newMetaDrain())
	return cmd
}

func newReplica() *cobra.Command {
	var port uint16
	cmd := newServe("replica", "Run a replica server", (*config.Config).Validate,
		func(ctx context.Context, cfg *config.Config, log *logrus.Logger) (server.Server, error) {
			return server.OpenReplica(ctx, cfg, log, server.ReplicaOptions{AlsoPort: port})
		})
	cmd.Flags().Uint16Var(&port, "also-port", 0, "additional port on which to serve clients, such as Oxia's 6648")
	cmd.AddCommand(newReplicaDrain())
	return cmd
}

// serving sets up the process for a server and returns a context that ends on SIGINT or SIGTERM.
// SIGHUP must be ignored after the call of untilSignal, which subscribes to it.
func serving() context.Context {
	syscall.Umask(0o077) // data is its owner's alone
	ctx := untilSignal()
	signal.Ignore(syscall.SIGHUP) // it outlives its terminal, and has nothing to read anew
	return ctx
}

// newServe returns the command that runs one server of a role in the foreground. check validates
// the settings for that role before anything is created on disk.
func newServe(role, short string, check func(*config.Config) error, open server.Open) *cobra.Command {
	var file string
	var checkOnly, convert bool
	cmd := &cobra.Command{
		Use:   role + " --config FILE",
		Short: short,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := loadConfig(file, check)
			if err != nil {
				return err
			}
			if err := cfg.CheckAccess(); err != nil {
				return usageError{err}
			}
			if err := checkFormat(cfg, role, convert); err != nil {
				return err
			}
			if checkOnly {
				return checkSettings(cmd.OutOrStdout(), cfg, role)
			}
			return serve(serving(), cfg, role, converting(role, convert, open))
		},
	}
	cmd.Flags().StringVar(&file, "config", "",
		"settings file (see config/samples); environment variables (ARION_SECTION_KEY) override it")
	cmd.Flags().BoolVar(&checkOnly, "check", false, "check the settings and the files they refer to, then exit")
	cmd.Flags().BoolVar(&convert, "convert", false,
		"irreversibly convert a raft log written by an earlier release; see docs/operating/upgrading.md")
	return cmd
}

// checkFormat refuses a directory that has to be converted, unless that is allowed. It only reads. The
// error is a usageError, so that a supervisor does not try again.
func checkFormat(cfg *config.Config, role string, convert bool) error {
	if convert || errors.Is(dirformat.Check(cfg.Node.Dir), dirformat.ErrPartitions) { // a still older format gets advice of its own
		return nil
	}
	if err := dirformat.CheckConverted(cfg, role); err != nil {
		return usageError{err}
	}
	return nil
}

// converting returns open, preceded by the conversion of the server's directory if convert is set.
func converting(role string, convert bool, open server.Open) server.Open {
	if !convert {
		return open
	}
	return func(ctx context.Context, cfg *config.Config, log *logrus.Logger) (server.Server, error) {
		if err := dirformat.Convert(log, dirformat.Server{Config: cfg, Role: role}); err != nil {
			return nil, err
		}
		return open(ctx, cfg, log)
	}
}

// serve runs one server until ctx ends, then closes it.
//
// The data directory is locked first and released last, so a second process fails before it touches
// any data. Shutdown gets a fresh context because ctx is already cancelled by then.
func serve(ctx context.Context, cfg *config.Config, role string, open server.Open) error {
	first := neverUsed(cfg.Node.Dir)
	lock, err := takeDir(cfg.Node.Dir)
	if err != nil {
		return err
	}
	defer lock.Release()
	if err := server.CheckPorts(cfg); err != nil {
		return fmt.Errorf("start %s server: %w", role, err)
	}

	log := setUpProcess(cfg, "settings", role != "meta")
	srv, err := open(ctx, cfg, log)
	if err != nil {
		return fmt.Errorf("start %s server on %s: %w", role, cfg.RPC.Listen, err)
	}
	log.WithFields(logrus.Fields{"role": role, "address": srv.Addr()}).Info("serving")

	if role == "replica" {
		go server.ResumeAfterHook(ctx, cfg, log)
	}
	systemd.Report(ctx, srv.Ready, first, log)
	<-ctx.Done()
	log.Info("stopping")
	closing, cancel := context.WithTimeout(context.Background(), server.CloseTimeout)
	defer cancel()
	return srv.Close(closing)
}

// takeDir locks a data directory. One that this build cannot open is left exactly as it is.
func takeDir(dir string) (*dirlock.Lock, error) {
	if err := dirformat.Check(dir); err != nil {
		return nil, err
	}
	lock, err := dirlock.Acquire(dir)
	return lock, durable.ExplainReadOnly(err)
}

// loadConfig reads the settings of a server. What is wrong with them is a usageError.
func loadConfig(file string, validate func(*config.Config) error) (*config.Config, error) {
	cfg, err := loadFitted(file, serverOfMachine)
	if err == nil {
		err = validate(cfg)
	}
	if err != nil {
		return nil, usageError{err}
	}
	return cfg, nil
}

// setUpProcess configures what all servers of a process share: the logger, Go's memory limit and
// GOMAXPROCS. It is called once, and logs the effective settings under the given message.
func setUpProcess(cfg *config.Config, message string, hasStorage bool) *logrus.Logger {
	log := server.NewLogger(cfg.Log)
	limitHeap := cfg.LimitMetaHeap
	if hasStorage {
		limitHeap = cfg.LimitHeap
	}
	heap := limitHeap()
	log.WithFields(logrus.Fields(cfg.Effective())).WithField("go_heap_limit", heap.String()).Info(message)
	for _, p := range cfg.Warnings() {
		log.WithField("setting", p.Key).Warn(p.Key + " " + p.Text)
	}
	addProcs(machine.Throttled())
	if cfg.Node.SlowMonitor {
		slowMonitor(log)
	}
	logResources(log, cfg, heap, hasStorage)
	return log
}
