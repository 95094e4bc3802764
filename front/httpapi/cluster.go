package httpapi

import (
	"net/http"
	"strconv"
)

// clusterHeader keeps a client with one cluster when addresses are reassigned. A response has the id of the server's
// cluster in this header, and a request that has it is served only by that cluster.
const clusterHeader = "Arion-Cluster-Id"

var errOtherCluster = failure{Status: http.StatusMisdirectedRequest, Code: "other_cluster"}

// checkCluster rejects a request that is meant for a cluster other than own, which is 0 while it is unknown.
func checkCluster(header http.Header, own int64) error {
	for _, text := range header.Values(clusterHeader) {
		wanted, err := strconv.ParseInt(text, 10, 64)
		switch {
		case err != nil || wanted <= 0:
			return errInvalid.because("the header %s must be a cluster id, as a response or `cluster info` shows it",
				clusterHeader)
		case own == 0:
			return errUnavailable.because("this server has not joined a cluster yet")
		case wanted != own:
			return errOtherCluster.because("this server does not belong to cluster %d; if that cluster was replaced, "+
				"reopen the client", wanted)
		}
	}
	return nil
}
