// Package kubernetes fetches a node's labels from the Kubernetes API server, since a pod has no other way to
// read them. That takes a single GET request, so the package does not use the Kubernetes client library.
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
	// AccountDir is the directory where Kubernetes mounts a pod's service account token and ca.crt.
	AccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

	requestTimeout = 30 * time.Second
	// maxResponseSize limits the response size. It exceeds the size of the largest object that Kubernetes stores.
	maxResponseSize = 4 << 20
)

// NodeLabels returns the labels of a node. The API server's address comes from the environment variables that
// every pod has, and the credentials come from accountDir.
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
		Message  string // set in error responses
		Metadata struct{ Labels map[string]string }
	}
	err = json.NewDecoder(io.LimitReader(reply.Body, maxResponseSize)).Decode(&answer)
	if reply.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the API server returned %s: %s", reply.Status, answer.Message)
	}
	return answer.Metadata.Labels, err
}

// account loads the service account in dir. It returns an HTTP client that trusts the cluster's CA, and the
// bearer token.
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
