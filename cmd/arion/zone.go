package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/cmd/arion/kubernetes"
	"github.com/arionkv/arion/internal/durable"
)

// newKubernetesZone returns the command that the Helm chart's init container runs. It is built into arion so
// that the chart does not need a second image.
func newKubernetesZone() *cobra.Command {
	var label, account string
	cmd := &cobra.Command{
		Use:    "kubernetes-zone NODE FILE.json",
		Short:  "Write a settings file with node.zone taken from a Kubernetes node's label (run in a pod)",
		Hidden: true,
		Args:   cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			node, file := args[0], args[1]
			if node == "" {
				return usageError{errors.New("the node name is empty")}
			}
			labels, err := kubernetes.NodeLabels(cmd.Context(), account, node)
			if err != nil {
				return fmt.Errorf("read the zone of node %s: %w; to skip this lookup, set the chart value zone.from=none", node,
					err)
			}
			zone := labels[label]
			settings, err := json.Marshal(map[string]any{"node": map[string]string{"zone": zone}})
			if err != nil {
				return err
			}
			if zone == "" {
				_, _ = fmt.Fprintf(cmd.OutOrStdout(), "node %s has no label %s, so this server is treated as its own zone\n",
					node, label)
			} else {
				_, _ = fmt.Fprintf(cmd.OutOrStdout(), "node %s is in zone %s\n", node, zone)
			}
			out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
			if err != nil {
				return err
			}
			_, err = out.Write(settings)
			return errors.Join(err, durable.Commit(out, file))
		},
	}
	cmd.Flags().StringVar(&label, "label", "topology.kubernetes.io/zone", "node label that contains the zone")
	cmd.Flags().StringVar(&account, "account", kubernetes.AccountDir,
		"directory containing the service account's token and ca.crt")
	return cmd
}
