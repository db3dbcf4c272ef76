// Checks that the types cannot express: names are valid, and each selector, port name and volume name refers to
// something. Kubernetes accepts several of these mistakes silently, such as a disruption budget that selects no pod.

package main

import (
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
)

// A pod's label controller-revision-hash is the StatefulSet's name plus 11 characters, and may have 63.
const statefulSetNameMax = 52

func selects(selector *metav1.LabelSelector, set *appsv1.StatefulSet) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && !parsed.Empty() && parsed.Matches(labels.Set(set.Spec.Template.Labels))
}

func hasPort(set *appsv1.StatefulSet, port intstr.IntOrString) bool {
	return slices.ContainsFunc(set.Spec.Template.Spec.Containers, func(container corev1.Container) bool {
		return slices.ContainsFunc(container.Ports, func(declared corev1.ContainerPort) bool {
			return port == intstr.FromString(declared.Name) || port == intstr.FromInt32(declared.ContainerPort)
		})
	})
}

func antiAffinityTerms(pod corev1.PodSpec) []corev1.PodAffinityTerm {
	if pod.Affinity == nil || pod.Affinity.PodAntiAffinity == nil {
		return nil
	}
	terms := slices.Clone(pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
	for _, weighted := range pod.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
		terms = append(terms, weighted.PodAffinityTerm)
	}
	return terms
}

func checkStatefulSet(set *appsv1.StatefulSet, objects []metav1.Object) error {
	if len(set.Name) > statefulSetNameMax {
		return fmt.Errorf("the name has %d characters; the limit is %d", len(set.Name), statefulSetNameMax)
	}
	if !selects(set.Spec.Selector, set) {
		return errors.New("the selector does not match the labels of the pods")
	}
	if !slices.ContainsFunc(objects, func(object metav1.Object) bool {
		service, ok := object.(*corev1.Service)
		return ok && service.Name == set.Spec.ServiceName && service.Spec.ClusterIP == corev1.ClusterIPNone &&
			selects(&metav1.LabelSelector{MatchLabels: service.Spec.Selector}, set)
	}) {
		return fmt.Errorf("serviceName %q is not a headless service of these pods", set.Spec.ServiceName)
	}
	pod := set.Spec.Template.Spec
	for _, term := range antiAffinityTerms(pod) {
		if !selects(term.LabelSelector, set) {
			return fmt.Errorf("the anti-affinity for %s does not select these pods", term.TopologyKey)
		}
	}
	volumes := map[string]bool{}
	for _, volume := range pod.Volumes {
		volumes[volume.Name] = true
	}
	for _, claim := range set.Spec.VolumeClaimTemplates {
		volumes[claim.Name] = true
	}
	for _, container := range pod.Containers {
		for _, mount := range container.VolumeMounts {
			if !volumes[mount.Name] {
				return fmt.Errorf("the mounted volume %q does not exist", mount.Name)
			}
		}
		for _, probe := range []*corev1.Probe{container.StartupProbe, container.LivenessProbe, container.ReadinessProbe} {
			if probe != nil && probe.HTTPGet != nil && !hasPort(set, probe.HTTPGet.Port) {
				return fmt.Errorf("the probed port %s does not exist", probe.HTTPGet.Port.String())
			}
		}
	}
	return nil
}

func selected(selector *metav1.LabelSelector, objects []metav1.Object) (*appsv1.StatefulSet, error) {
	var found []*appsv1.StatefulSet
	for _, object := range objects {
		if set, ok := object.(*appsv1.StatefulSet); ok && selects(selector, set) {
			found = append(found, set)
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("the selector matches the pods of %d StatefulSets; expected 1", len(found))
	}
	return found[0], nil
}

func checkService(service *corev1.Service, objects []metav1.Object) error {
	if problems := validation.IsDNS1035Label(service.Name); len(problems) > 0 {
		return fmt.Errorf("invalid name: %s", problems[0])
	}
	set, err := selected(&metav1.LabelSelector{MatchLabels: service.Spec.Selector}, objects)
	if err != nil {
		return err
	}
	for _, port := range service.Spec.Ports {
		target := port.TargetPort
		if target == (intstr.IntOrString{}) {
			target = intstr.FromInt32(port.Port)
		}
		if !hasPort(set, target) {
			return fmt.Errorf("the target port %s does not exist", target.String())
		}
	}
	return nil
}

func checkReferences(objects []metav1.Object) error {
	for _, object := range objects {
		var err error
		switch typed := object.(type) {
		case *appsv1.StatefulSet:
			err = checkStatefulSet(typed, objects)
		case *corev1.Service:
			err = checkService(typed, objects)
		case *policyv1.PodDisruptionBudget:
			_, err = selected(typed.Spec.Selector, objects)
		}
		if err != nil {
			return fmt.Errorf("%T %s: %w", object, object.GetName(), err)
		}
	}
	return nil
}
