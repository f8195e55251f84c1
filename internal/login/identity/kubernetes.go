package identity

import "strings"

// addServiceAccount copies the names below "kubernetes.io" to the top level, replacing any claim of the same name.
func addServiceAccount(claims map[string]any, subject string) error {
	details := claims["kubernetes.io"]
	namespace, _ := member(details, "namespace").(string)
	account, _ := member(member(details, "serviceaccount"), "name").(string)
	if namespace == "" || account == "" || strings.Contains(namespace+account, ":") ||
		subject != "system:serviceaccount:"+namespace+":"+account {
		return refuse(WrongTokenType, "send a projected service account token",
			"the subject %s is not the service account in the claim kubernetes.io", quote(subject))
	}
	claims["namespace"], claims["serviceaccount"] = namespace, account
	delete(claims, "pod")
	if pod, ok := member(member(details, "pod"), "name").(string); ok {
		claims["pod"] = pod
	}
	return nil
}
