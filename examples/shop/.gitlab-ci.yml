# main goes to production, and each merge request gets a preview. README.md says how to set it up.
default:
  image: node:26-bookworm

variables:
  COPY: shop-pr-$CI_MERGE_REQUEST_IID

production:
  stage: deploy
  rules:
    - if: $CI_COMMIT_BRANCH == "main"
  resource_group: production
  environment:
    name: production
    url: https://shop.example.com
  script:
    - SKEP_SSH_KEY="$SKEP_PRODUCTION_KEY" sh ci-setup
    - skep deploy -p shop

preview:
  stage: deploy
  rules:
    - if: $CI_MERGE_REQUEST_IID && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
  resource_group: preview-$CI_MERGE_REQUEST_IID
  environment:
    name: preview/$CI_MERGE_REQUEST_IID
    url: https://shop-pr-$CI_MERGE_REQUEST_IID.preview.example.com
    on_stop: end-preview
  script:
    - SKEP_SSH_KEY="$SKEP_PREVIEW_KEY" sh ci-setup
    - skep deploy -p "$COPY" --expires 3d -f compose.yaml -f compose.preview.yaml

end-preview:
  stage: deploy
  rules:
    - if: $CI_MERGE_REQUEST_IID && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
      when: manual
      allow_failure: true
  resource_group: preview-$CI_MERGE_REQUEST_IID
  environment:
    name: preview/$CI_MERGE_REQUEST_IID
    action: stop
  script:
    - SKEP_SSH_KEY="$SKEP_PREVIEW_KEY" sh ci-setup
    - skep stack rm --volumes "$COPY"
