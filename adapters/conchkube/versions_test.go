package conchkube_test

// Operators test with these two packages, and get at least the versions of k8s.io that this module
// requires. The packages stop compiling if those versions are too new for controller-runtime.
import (
	_ "sigs.k8s.io/controller-runtime/pkg/client/fake"
	_ "sigs.k8s.io/controller-runtime/pkg/envtest"
)
