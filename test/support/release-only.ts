/** False in CI's suites. It guards the long variations in a file that CI also runs. */
export const runsReleaseTests = process.env.SPANMQ_RELEASE_TESTS !== "false";
