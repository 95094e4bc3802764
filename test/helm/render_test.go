// Package helm tests the chart in deploy/helm with the real helm. The release stage kubernetes also
// runs it under a real kubelet, which test/sandbox/run.sh starts.
package helm

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

const (
	root  = "../../"
	chart = root + "deploy/helm/arion"
)

// object has the fields that the tests read, of all kinds of objects.
type object struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec struct {
		Replicas    int
		ServiceName string `yaml:"serviceName"`
		Template    struct {
			Metadata struct{ Annotations map[string]string }
			Spec     podSpec
		}
		Claims    []struct{ Metadata struct{ Name string } } `yaml:"volumeClaimTemplates"`
		Groups    []struct{ Rules []struct{ Alert string } }
		Ingress   []struct{ Ports []struct{ Port int } }
		Endpoints []struct {
			Relabelings []struct {
				Label       string `yaml:"targetLabel"`
				Replacement string
			}
			Scheme string
			TLS    struct {
				ServerName string `yaml:"serverName"`
			} `yaml:"tlsConfig"`
		} `yaml:"podMetricsEndpoints"`
	}
}

type podSpec struct {
	Init       []container `yaml:"initContainers"`
	Containers []container
	Volumes    []struct{ Name string }
	Grace      int `yaml:"terminationGracePeriodSeconds"`
	Affinity   struct {
		Anti map[string]any `yaml:"podAntiAffinity"`
	}
}

type container struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
	Mounts   []struct{ Name string } `yaml:"volumeMounts"`
	Liveness struct {
		Grace int `yaml:"terminationGracePeriodSeconds"`
	} `yaml:"livenessProbe"`
	Lifecycle struct {
		PreStop struct{ Exec struct{ Command []string } } `yaml:"preStop"`
	}
}

// helm runs the pinned helm. Its error includes what helm has said.
func helm(t *testing.T, args ...string) ([]byte, error) {
	if found, _ := filepath.Glob(root + ".build/tools/helm-*/installed"); len(found) == 0 {
		skip.Missing(t, "helm")
	}
	cluster.DependOnCheckout()
	out, err := exec.Command(root+"scripts/setup/tool.sh", append([]string{"helm"}, args...)...).Output()
	if failed := new(exec.ExitError); errors.As(err, &failed) {
		err = errors.New(string(out) + string(failed.Stderr))
	}
	return out, err
}

// render returns the objects of the release arion in the namespace db, by KIND/NAME.
func render(t *testing.T, values ...string) map[string]object {
	out, err := helm(t, append([]string{"template", "arion", chart, "--namespace", "db"}, values...)...)
	require.NoError(t, err)
	objects := map[string]object{}
	for documents := yaml.NewDecoder(bytes.NewReader(out)); ; {
		var o object
		err := documents.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		require.NoError(t, err)
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
}

// environment is that of the container in a pod with these fields, such as metadata.name.
func (c container) environment(t *testing.T, fields map[string]string) map[string]string {
	env := map[string]string{}
	for _, e := range c.Env {
		if path := e.From.Field.Path; path != "" {
			require.Contains(t, fields, path)
			env[e.Name] = fields[path]
		} else {
			env[e.Name] = expand(e.Value, env)
		}
	}
	return env
}

var reference = regexp.MustCompile(`\$\(\w+\)`)

// expand replaces $(NAME) as Kubernetes does, which leaves unknown names as they are.
func expand(text string, env map[string]string) string {
	return reference.ReplaceAllStringFunc(text, func(match string) string {
		if value, ok := env[match[2:len(match)-1]]; ok {
			return value
		}
		return match
	})
}
