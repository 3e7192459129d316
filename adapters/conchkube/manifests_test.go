package conchkube_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes/scheme"
)

const manifests = "../../packaging/"

// decode reads manifests into the types of Kubernetes. A field that these do not have is an
// error, as is one that is there twice.
func decode(text []byte) (objects []runtime.Object, err error) {
	decoder := serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer()
	for documents := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text))); ; {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err != nil {
			return nil, err
		}
		object, _, err := decoder.Decode(document, nil, nil)
		if err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(manifests + file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// one returns the only object of a type in a file of manifests.
func one[T runtime.Object](t *testing.T, file string) T {
	t.Helper()
	objects, err := decode(read(t, file))
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	var found []T
	for _, object := range objects {
		if o, ok := object.(T); ok {
			found = append(found, o)
		}
	}
	if len(found) != 1 {
		t.Fatalf("%s has %d objects of type %T", file, len(found), *new(T))
	}
	return found[0]
}

// The peers find each other, and a disruption leaves a majority.
func TestManifestOfPeers(t *testing.T) {
	const file = "kubernetes/conch.yaml"
	set, service := one[*appsv1.StatefulSet](t, file), one[*corev1.Service](t, file)
	config := one[*corev1.ConfigMap](t, file).Data["conch.toml"]
	budget, policy := one[*policyv1.PodDisruptionBudget](t, file), one[*networkingv1.NetworkPolicy](t, file)

	if set.Spec.ServiceName != service.Name || service.Spec.ClusterIP != corev1.ClusterIPNone || !service.Spec.PublishNotReadyAddresses {
		t.Errorf("the peers of StatefulSet %s cannot find each other through service %s", set.Name, service.Name)
	}
	var voters []string
	for i := range *set.Spec.Replicas {
		voters = append(voters, fmt.Sprintf("%q", fmt.Sprint(set.Name, "-", i)))
	}
	for _, want := range []string{"join = [\"" + service.Name + ":7946\"]", "voters = [" + strings.Join(voters, ", ") + "]"} {
		if !strings.Contains(config, want+"\n") {
			t.Errorf("the configuration lacks %s:\n%s", want, config)
		}
	}
	if n := int(*set.Spec.Replicas); n-budget.Spec.MaxUnavailable.IntValue() <= n/2 {
		t.Errorf("of %d peers, %s may be away", n, budget.Spec.MaxUnavailable)
	}
	for what, selector := range map[string]*metav1.LabelSelector{
		"StatefulSet": set.Spec.Selector, "service": metav1.SetAsLabelSelector(service.Spec.Selector),
		"disruption budget": budget.Spec.Selector, "network policy": &policy.Spec.PodSelector,
	} {
		if !selects(t, selector, set.Spec.Template) {
			t.Errorf("the %s does not select the peers", what)
		}
	}
	checkPod(t, set.Spec.Template, set.Spec.VolumeClaimTemplates...)
}

// The job reaches the peer beside it, and that one the others.
func TestManifestOfJob(t *testing.T) {
	template := one[*batchv1.Job](t, "kubernetes/job.yaml").Spec.Template
	if policy := one[*networkingv1.NetworkPolicy](t, "kubernetes/conch.yaml"); !selects(t, policy.Spec.Ingress[0].From[0].PodSelector, template) {
		t.Error("the network policy does not let the job's peer in")
	}
	peer, job := template.Spec.InitContainers[0], template.Spec.Containers[0]
	if peer.RestartPolicy == nil || *peer.RestartPolicy != corev1.ContainerRestartPolicyAlways {
		t.Error("the peer does not run beside the job")
	}
	socket := peer.Args[slices.Index(peer.Args, "--socket")+1]
	if want := (corev1.EnvVar{Name: "CONCH_ADDR", Value: "unix:" + socket}); !slices.Contains(job.Env, want) {
		t.Errorf("the job does not have %v", want)
	}
	checkPod(t, template)
}

// The job with a certificate is as restricted as the other pods.
func TestManifestOfJobWithCertificate(t *testing.T) {
	checkPod(t, one[*batchv1.Job](t, "kubernetes-tls/job.yaml").Spec.Template)
}

// The peers have the names that the manual puts into their invitation, and Prometheus finds them.
func TestManifestWithInvitation(t *testing.T) {
	const file = "kubernetes-invitation/conch.yaml"
	set, service := one[*appsv1.StatefulSet](t, file), one[*corev1.Service](t, file)
	if set.Spec.ServiceName != service.Name || service.Spec.ClusterIP != corev1.ClusterIPNone || !service.Spec.PublishNotReadyAddresses {
		t.Errorf("the peers of StatefulSet %s cannot find each other through service %s", set.Name, service.Name)
	}
	invite := "conch invite --new-cluster"
	for i := range *set.Spec.Replicas {
		invite += fmt.Sprintf(" %s-%d.%s", set.Name, i, service.Name)
	}
	if !bytes.Contains(read(t, "../docs/kubernetes.md"), []byte(invite+" |")) {
		t.Errorf("the manual lacks %q", invite)
	}
	for what, selector := range map[string]*metav1.LabelSelector{
		"StatefulSet": set.Spec.Selector, "service": metav1.SetAsLabelSelector(service.Spec.Selector),
		"disruption budget": one[*policyv1.PodDisruptionBudget](t, file).Spec.Selector,
	} {
		if !selects(t, selector, set.Spec.Template) {
			t.Errorf("the %s does not select the peers", what)
		}
	}
	checkPod(t, set.Spec.Template, set.Spec.VolumeClaimTemplates...)

	var monitor struct {
		Spec struct {
			Selector  metav1.LabelSelector
			Endpoints []struct{ Port string }
		}
	}
	if err := yaml.NewYAMLToJSONDecoder(bytes.NewReader(read(t, "kubernetes-invitation/servicemonitor.yaml"))).Decode(&monitor); err != nil {
		t.Fatal(err)
	}
	if !selects(t, &monitor.Spec.Selector, corev1.PodTemplateSpec{ObjectMeta: service.ObjectMeta}) ||
		!slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == monitor.Spec.Endpoints[0].Port }) {
		t.Errorf("the ServiceMonitor does not select a port of the service: %+v", monitor.Spec)
	}
}

// Kubernetes and conch lock follow the same schedule.
func TestManifestOfCronJob(t *testing.T) {
	spec := one[*batchv1.CronJob](t, "kubernetes-invitation/cronjob.yaml").Spec
	command := spec.JobTemplate.Spec.Template.Spec.Containers[0].Command
	for flag, want := range map[string]string{"--schedule": spec.Schedule, "--zone": *spec.TimeZone} {
		if got := command[slices.Index(command, flag)+1]; got != want {
			t.Errorf("%s is %q, want %q", flag, got, want)
		}
	}
	if limit := spec.JobTemplate.Spec.BackoffLimit; limit == nil || *limit != 0 {
		t.Error("Kubernetes retries a failed run, although the job has no second attempt")
	}
	checkPod(t, spec.JobTemplate.Spec.Template)
}

func selects(t *testing.T, selector *metav1.LabelSelector, pod corev1.PodTemplateSpec) bool {
	t.Helper()
	s, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		t.Fatal(err)
	}
	return s.Matches(labels.Set(pod.Labels))
}

// checkPod wants volumes for all mounts, and what the Pod Security Standard "restricted" does.
func checkPod(t *testing.T, pod corev1.PodTemplateSpec, claims ...corev1.PersistentVolumeClaim) {
	t.Helper()
	var volumes []string
	for _, v := range pod.Spec.Volumes {
		volumes = append(volumes, v.Name)
		if v.HostPath != nil {
			t.Errorf("volume %s is a directory of the node", v.Name)
		}
	}
	for _, c := range claims {
		volumes = append(volumes, c.Name)
	}
	if s := pod.Spec.SecurityContext; !*s.RunAsNonRoot || s.SeccompProfile.Type != corev1.SeccompProfileTypeRuntimeDefault {
		t.Errorf("the pod may do too much: %v", s)
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, m := range c.VolumeMounts {
			if !slices.Contains(volumes, m.Name) {
				t.Errorf("container %s mounts %s, which is no volume", c.Name, m.Name)
			}
		}
		if c.Resources.Requests.Cpu().IsZero() {
			t.Errorf("container %s requests no CPU, so it can lose its lock on a busy node", c.Name)
		}
		if s := c.SecurityContext; *s.AllowPrivilegeEscalation || !slices.Contains(s.Capabilities.Drop, "ALL") {
			t.Errorf("container %s may do too much: %v", c.Name, s)
		}
	}
}

// A field that Kubernetes does not know is an error, and so is one in the wrong place.
func TestManifestsAreReadStrictly(t *testing.T) {
	text := read(t, "kubernetes/conch.yaml")
	for right, wrong := range map[string]string{"serviceName: conch": "servicename: conch", "  replicas: 3": "replicas: 3", "replicas: 3": "replicas: three"} {
		if _, err := decode(bytes.Replace(text, []byte(right), []byte(wrong), 1)); err == nil {
			t.Errorf("%q passes", wrong)
		}
	}
}
