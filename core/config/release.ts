/**
 * The minor version of this code. It is a property of the custom resources that store the
 * configuration and end the deployment, so that every upgrade and its rollback call them.
 */
export const release = 15;
