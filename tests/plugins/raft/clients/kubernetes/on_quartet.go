// The installer puts this file into its copy of k8s.io/apiserver, where it renames their RunEtcd to runEmbeddedEtcd.
package testserver

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/feature"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// RunEtcd gives a test a client of a new node. STORE_COMMAND is the node's command as a JSON list, or "etcd".
func RunEtcd(t testing.TB, config *embed.Config) *kubernetes.Client {
	if os.Getenv("STORE_COMMAND") == "etcd" {
		return runEmbeddedEtcd(t, config)
	}
	if os.Getenv("KNOWS_NO_RANGE_STREAM") != "" {
		feature.DefaultFeatureSupportChecker.MarkUnsupported(storage.RangeStream)
	}
	var command []string
	if err := json.Unmarshal([]byte(os.Getenv("STORE_COMMAND")), &command); err != nil {
		t.Fatalf("STORE_COMMAND: %v", err)
	}
	command = append(command, t.TempDir())
	if config != nil {
		command = append(command, optionsFor(t, config)...)
	}
	client, err := kubernetes.New(clientv3.Config{Endpoints: []string{startNode(t, command)}, DialTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	// This waits until the node leads. Some tests allow an event only 150 ms.
	if _, err := client.KV.Get(t.Context(), "ready"); err != nil {
		t.Fatal(err)
	}
	// The tests count their requests with these recorders.
	lists := storagetesting.NewKubernetesRecorder(client.Kubernetes)
	client.Kubernetes = lists
	client.KV = storagetesting.NewKVRecorder(client.KV, lists)
	return client
}

// optionsFor translates what a test has changed in etcd's configuration. It fails the test for any other setting.
func optionsFor(t testing.TB, config *embed.Config) []string {
	var options []string
	wanted := reflect.ValueOf(config).Elem()
	usual := reflect.ValueOf(NewTestConfig(t)).Elem()
	for _, field := range reflect.VisibleFields(wanted.Type()) {
		if !field.IsExported() {
			continue
		}
		value := wanted.FieldByIndex(field.Index).Interface()
		if reflect.DeepEqual(value, usual.FieldByIndex(field.Index).Interface()) {
			continue
		}
		switch field.Name {
		case "Dir", "ListenPeerUrls", "AdvertisePeerUrls", "ListenClientUrls", "AdvertiseClientUrls", "InitialCluster",
			"ZapLoggerBuilder":
			// NewTestConfig chooses these anew at each call.
		case "WatchProgressNotifyInterval":
			milliseconds := config.WatchProgressNotifyInterval.Milliseconds()
			options = append(options, "--progress-ms", fmt.Sprint(milliseconds))
		default:
			t.Fatalf("the test sets etcd's %s to %v, and the node has no such setting", field.Name, value)
		}
	}
	return options
}

// startNode returns the node's URL. The node ends with the test, which fails if the node has logged a traceback.
func startNode(t testing.TB, command []string) string {
	var log bytes.Buffer
	node := exec.Command(command[0], command[1:]...)
	node.Stderr = &log
	output, err := node.StdoutPipe()
	if err == nil {
		err = node.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		node.Process.Kill()
		node.Wait()
		if bytes.Contains(log.Bytes(), []byte("Traceback")) {
			t.Errorf("the node's log:\n%s", &log)
		}
	})
	line, _ := bufio.NewReader(output).ReadBytes('\n')
	var started struct{ HTTP string }
	if err := json.Unmarshal(line, &started); err != nil {
		t.Fatalf("the node did not start: %v", err)
	}
	return started.HTTP
}
