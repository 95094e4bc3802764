package helm

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/version"
)

const (
	repository = "--set=image.repository=example.com/arion"
	// image has the values without which the chart cannot be installed.
	image = repository + ",settings.tls.mode=accept"
)

var (
	oneNode    = []string{"--values", chart + "/one-node.yaml", "--set=settings.tls.mode=accept"}
	everything = []string{
		repository, "--set=tls.secret=arion-tls,backup.claim=share,backup.keySecret=key,zone.from=pod,meta.replicas=5",
		"--set=settings.tls.anonymous_port_offset=1000,settings.log.format=json,replica.settings.log.format=text",
		"--set-json=settings.rpc.max_conns=2000000", // a float, as in a file of values
		"--set=monitoring.podMonitor=true,monitoring.tokenSecret=token",
		"--set-file=monitoring.rules=" + root + "deploy/prometheus/alerts.yml,monitoring.dashboard=" + root + "deploy/grafana/arion.json",
	}
)

// settings loads what the first pod of a StatefulSet is given.
func settings(t *testing.T, set object) *config.Config { return settingsAt(t, set, "10.1.2.3") }

func settingsAt(t *testing.T, set object, ip string) (cfg *config.Config) {
	c := set.Spec.Template.Spec.Containers[0]
	require.True(t, t.Run(set.Metadata.Name, func(t *testing.T) { // which ends the environment
		for name, value := range c.environment(t, map[string]string{
			"metadata.name": set.Metadata.Name + "-0", "status.podIP": ip, "metadata.labels['topology.kubernetes.io/zone']": "eu-1a",
		}) {
			t.Setenv(name, value)
		}
		var err error
		cfg, err = config.Load("", nil)
		require.NoError(t, err)
		require.NoError(t, cfg.CheckAccess())
		if c.Args[0] == "meta" {
			require.NoError(t, cfg.ValidateMeta())
		}
	}))
	return cfg
}

func TestChartPassesLintAndMountsOnlyVolumesThatExist(t *testing.T) {
	for _, values := range [][]string{{image}, oneNode, everything} {
		_, err := helm(t, append([]string{"lint", "--strict", chart}, values...)...)
		require.NoError(t, err)
		objects := render(t, values...)
		for _, name := range []string{"arion-meta", "arion-replica"} {
			set := objects["StatefulSet/"+name]
			settings(t, set)
			require.Contains(t, objects, "Service/"+set.Spec.ServiceName)
			pod := set.Spec.Template.Spec
			volumes := []string{set.Spec.Claims[0].Metadata.Name}
			for _, v := range pod.Volumes {
				volumes = append(volumes, v.Name)
			}
			for _, c := range slices.Concat(pod.Init, pod.Containers) {
				for _, m := range c.Mounts {
					require.Contains(t, volumes, m.Name)
				}
			}
		}
	}
}

func TestDefaults(t *testing.T) {
	objects := render(t, image)
	require.ElementsMatch(t, []string{
		"ServiceAccount/arion", "ClusterRole/db:arion:zone", "ClusterRoleBinding/db:arion:zone", "NetworkPolicy/arion",
		"Service/arion-meta", "StatefulSet/arion-meta", "PodDisruptionBudget/arion-meta",
		"Service/arion-replica", "StatefulSet/arion-replica", "PodDisruptionBudget/arion-replica",
		"Job/arion-upgrade-check",
	}, slices.Collect(maps.Keys(objects)))
	set := objects["StatefulSet/arion-replica"]
	require.Equal(t, "example.com/arion:"+version.Release, set.Spec.Template.Spec.Containers[0].Image, "appVersion in Chart.yaml")
	require.Contains(t, set.Spec.Template.Spec.Affinity.Anti, "requiredDuringSchedulingIgnoredDuringExecution")
	cfg := settings(t, set)
	require.Equal(t, "arion-replica-0.arion-replica.db.svc.cluster.local:34801", cfg.RPCAddress())
	require.Equal(t, "[10.1.2.3]:14801", cfg.GossipAddress())
	require.Len(t, cfg.Meta.Servers, 3)
}

func TestPodWithAnIPv6AddressHasValidSettings(t *testing.T) {
	cfg := settingsAt(t, render(t, image)["StatefulSet/arion-meta"], "fd00:10:244::5")
	require.Equal(t, "[fd00:10:244::5]:14601", cfg.GossipAddress())
}

func TestUpgradeWaitsUntilServersCanBeSpared(t *testing.T) {
	const job = "Job/arion-upgrade-check"
	stopHook := func(objects map[string]object, role string) []string {
		return objects["StatefulSet/arion-"+role].Spec.Template.Spec.Containers[0].Lifecycle.PreStop.Exec.Command
	}
	objects := render(t, image)
	require.Equal(t, "pre-rollback", objects[job].Metadata.Annotations["helm.sh/hook"], "Argo CD would run pre-upgrade before there is a cluster")
	for _, later := range []string{"--is-upgrade", "--set=upgradeCheck.everySync=true"} {
		require.Equal(t, "pre-upgrade,pre-rollback", render(t, image, later)[job].Metadata.Annotations["helm.sh/hook"])
	}
	require.Equal(t, []string{"node", "check_stop", "--wait_for=120s"}, objects[job].Spec.Template.Spec.Containers[0].Args)
	for _, role := range []string{"meta", "replica"} {
		require.Equal(t, []string{"/usr/bin/arion", role, "drain", "--wait=600s"}, stopHook(objects, role))
		require.Equal(t, 700, objects["StatefulSet/arion-"+role].Spec.Template.Spec.Grace)
	}

	objects = render(t, image, "--set=upgradeCheck.enabled=false,stopWaitSeconds=0")
	require.NotContains(t, objects, job)
	require.Empty(t, stopHook(objects, "meta"))
	require.Equal(t, []string{"/usr/bin/arion", "replica", "drain"}, stopHook(objects, "replica"))
	require.NotContains(t, render(t, image, "--set=convert=true"), job, "the cluster is stopped")

	for mode, volumes := range map[string]int{"accept": 0, "send": 1, "only": 1} {
		require.Len(t, render(t, image, "--set=tls.secret=s,settings.tls.mode="+mode)[job].Spec.Template.Spec.Volumes, volumes, mode)
	}
}

func TestUpgradeCheckOverridesPodAnnotations(t *testing.T) {
	job := render(t, image, "--set=podAnnotations.team=db,podAnnotations.sidecar=yes,upgradeCheck.podAnnotations.sidecar=no")["Job/arion-upgrade-check"]
	require.Equal(t, map[string]string{"team": "db", "sidecar": "no"}, job.Spec.Template.Metadata.Annotations)
}

func TestOneNodeLeavesNoPodPending(t *testing.T) {
	objects := render(t, oneNode...)
	for _, name := range []string{"arion-meta", "arion-replica"} {
		require.NotContains(t, objects["StatefulSet/"+name].Spec.Template.Spec.Affinity.Anti, "requiredDuringSchedulingIgnoredDuringExecution")
		require.NotContains(t, objects, "PodDisruptionBudget/"+name)
	}
}

func TestEveryOptionArrives(t *testing.T) {
	objects := render(t, everything...)
	meta, replica := settings(t, objects["StatefulSet/arion-meta"]), settings(t, objects["StatefulSet/arion-replica"])
	require.Equal(t, []string{"json", "text"}, []string{meta.Log.Format, replica.Log.Format})
	require.Len(t, replica.Meta.Servers, 5)
	require.Equal(t, 2000000, replica.RPC.MaxConns)
	require.Equal(t, "eu-1a", replica.Node.Zone)
	require.Equal(t, "/certs/arion-replica-0", replica.TLS.Certs)
	require.Equal(t, []string{"/backups", "/backup-key/key"}, []string{meta.Backup.Dir, meta.Backup.KeyFile})
	require.NotContains(t, objects, "ClusterRole/db:arion:zone")
	require.Equal(t, []struct{ Port int }{{34601}, {35601}, {34801}, {35801}}, objects["NetworkPolicy/arion"].Spec.Ingress[1].Ports)
	require.Equal(t, "ArionServerDown", objects["PrometheusRule/arion"].Spec.Groups[0].Rules[0].Alert)
	dashboard, err := os.ReadFile(root + "deploy/grafana/arion.json")
	require.NoError(t, err)
	require.True(t, json.Valid(dashboard))
	require.JSONEq(t, string(dashboard), objects["ConfigMap/arion-dashboard"].Data["arion.json"])
}

// The manifest of earlier releases had these addresses and claims, and the data belongs to them.
func TestShortNamesAreThoseOfTheFormerManifest(t *testing.T) {
	objects := render(t, image, "--set=shortNames=true")
	require.Equal(t, []string{"meta-0.meta:34601", "meta-1.meta:34601", "meta-2.meta:34601"}, settings(t, objects["StatefulSet/meta"]).Meta.Servers)
	replica := settings(t, objects["StatefulSet/replica"])
	require.Equal(t, []string{"replica-0.replica:34801", "/data"}, []string{replica.RPCAddress(), replica.Node.Dir})
	require.Equal(t, "data", objects["StatefulSet/replica"].Spec.Claims[0].Metadata.Name)
}

func TestMistakenValuesAreNamed(t *testing.T) {
	for values, want := range map[string]string{
		"image.repository=":                       "image.repository is required",
		"meta.replicas=2":                         "/meta/replicas",
		"replica.storage=100GB":                   "/replica/storage",
		"replica.resources.limts.memory=8Gi":      "limts",
		"image.repository=r/arion:0.2.0":          "/image/repository",
		"replica.storgae=1Gi":                     "storgae",
		"settings.rpc.listen=0.0.0.0:1":           "the chart sets rpc.listen itself",
		"tls.secret=s,monitoring.podMonitor=true": "monitoring.tokenSecret is required",
		"monitoring.rules=alerts.yml":             "use --set-file",
	} {
		_, err := helm(t, "template", "arion", chart, image, "--set", values)
		require.ErrorContains(t, err, want, values)
	}
}

func TestChartNeedsASecretOrAccept(t *testing.T) {
	for values, installs := range map[string]bool{
		repository:                                   false,
		oneNode[0] + "=" + oneNode[1]:                false,
		"--set=settings.tls.mode=require":            false,
		"--set=settings.tls.mode=send":               false,
		"--set=meta.settings.tls.mode=accept":        false,
		image + ",replica.settings.tls.mode=require": false,
		image:                true,
		"--set=tls.secret=s": true,
		"--set=tls.secret=s,settings.tls.mode=send":      true,
		"--set=settings.tls.certs=/certs/from-elsewhere": true,
	} {
		_, err := helm(t, "template", "arion", chart, repository, values)
		if installs {
			require.NoError(t, err, values)
		} else {
			require.ErrorContains(t, err, "set tls.secret to require logins, or settings.tls.mode=accept", values)
		}
	}
}

func TestExtraVolumesAndTheGraceOfAFrozenServer(t *testing.T) {
	objects := render(t, image, "--set=extraVolumes[0].name=s3-ca,extraVolumes[0].configMap.name=s3-ca",
		"--set=extraVolumeMounts[0].name=s3-ca,extraVolumeMounts[0].mountPath=/s3-ca")
	for _, role := range []string{"meta", "replica"} {
		pod := objects["StatefulSet/arion-"+role].Spec.Template.Spec
		require.Contains(t, pod.Volumes, struct{ Name string }{"s3-ca"})
		require.Contains(t, pod.Containers[0].Mounts, struct{ Name string }{"s3-ca"})
		require.Equal(t, 30, pod.Containers[0].Liveness.Grace)
	}
	_, err := helm(t, "template", "arion", chart, image, "--set=extraVolumeMounts[0].name=s3-ca")
	require.ErrorContains(t, err, "mountPath")
}
