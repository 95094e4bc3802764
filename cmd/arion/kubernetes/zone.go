// Package kubernetes asks the API server of Kubernetes for the labels of a node, which a pod cannot
// otherwise see. One GET is all that is needed, so it does without the client library.
package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// AccountDir is where Kubernetes mounts the token of a pod's service account, and ca.crt.
	AccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

	requestTimeout = 30 * time.Second
	// maxAnswer is above the size of the largest object that Kubernetes stores.
	maxAnswer = 4 << 20
)

// NodeLabels returns the labels of a node. The environment names the API server, as in every pod,
// and accountDir holds the credentials.
func NodeLabels(ctx context.Context, accountDir, node string) (map[string]string, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("not running in a pod: KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set")
	}
	client, token, err := account(accountDir)
	if err != nil {
		return nil, fmt.Errorf("service account: %w", err)
	}
	defer client.CloseIdleConnections()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+net.JoinHostPort(host, port)+"/api/v1/nodes/"+url.PathEscape(node), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	reply, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	var answer struct {
		Message  string // of a refusal
		Metadata struct{ Labels map[string]string }
	}
	err = json.NewDecoder(io.LimitReader(reply.Body, maxAnswer)).Decode(&answer)
	if reply.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the API server returned %s: %s", reply.Status, answer.Message)
	}
	return answer.Metadata.Labels, err
}

// account returns a client that trusts the cluster's authority, and the token to send.
func account(dir string) (*http.Client, string, error) {
	token, err := os.ReadFile(filepath.Join(dir, "token"))
	if err != nil {
		return nil, "", err
	}
	file := filepath.Join(dir, "ca.crt")
	authority, err := os.ReadFile(file)
	if err != nil {
		return nil, "", err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return nil, "", fmt.Errorf("%s contains no certificate", file)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}
	return &http.Client{Transport: transport, Timeout: requestTimeout}, strings.TrimSpace(string(token)), nil
}
