//go:build unix

package ikvclient_test

import (
	"fmt"
	"log"
	"os"

	"github.com/arionkv/arion/client/embedded/ikvclient"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

// A program written for IKV changes its import and names the meta servers. Options for IKV's own
// services are accepted and ignored.
func ExampleIKVReader() {
	cluster, _ := fakekv.New(fakekv.Options{}) // in the place of a real one
	defer cluster.Close()
	cluster.CreateTable("users", 2)
	cluster.Feed("users", setting.ModelRecords).Put("Alice", "city", "San Francisco")
	mount, _ := os.MkdirTemp("", "ikv")
	defer os.RemoveAll(mount)

	options, err := ikvclient.NewClientOptionsBuilder().
		WithMetaServers(cluster.Metas()...).WithStoreName("users").WithMountDirectory(mount).
		WithAccountId("me").WithAccountPasskey("secret").WithKafkaPropertyOverride("ssl.ca.location", "/etc/ssl").
		Build()
	if err != nil {
		log.Fatal(err)
	}
	reader, err := ikvclient.IKVClientFactory{}.CreateNewReader(&options)
	if err != nil {
		log.Fatal(err)
	}
	if err := reader.Startup(); err != nil {
		log.Fatal(err)
	}
	defer reader.Shutdown()

	fmt.Println(reader.GetStringValue("Alice", "city"))
	// Output: true San Francisco <nil>
}
