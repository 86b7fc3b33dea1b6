import type { ImagePeer } from "../../../../../src/gen/skep/ImagePeer.ts";
import type { LocateImageRequest } from "../../../../../src/gen/skep/LocateImageRequest.ts";
import type { LocateImageResponse } from "../../../../../src/gen/skep/LocateImageResponse.ts";
import type { SavedImageInput } from "../../../../../src/gen/skep/SavedImage.ts";
import { locateSaved } from "../../../../../src/platform/images/manager/saved/locate-saved.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../support/fakes/states.ts";
import { having, partOf, refused, table } from "../../../../support/tables.ts";

interface Given {
  readonly image?: SavedImageInput;
  readonly request?: Partial<LocateImageRequest>;
  readonly located?: Partial<LocateImageResponse>;
  readonly isRead?: boolean;
  readonly heldId?: string;
}

const standsIn = having({ sources: [{ nodeId: "m" }] });
const [stays, known] = [having({ sources: [], holders: [] }), { holders: ["host2"] }];

table(
  "the repository as the source of an image",
  ({ image, request, located, isRead = true, heldId = "other" }: Given) => {
    const cluster = aCluster({
      repository: {},
      savedImages: { images: [{ id: "id", reference: "web", ...image }] },
    });
    const view = stateWith({
      cluster: [cluster],
      node: [aHost(1, { images: { images: [{ id: heldId }] } })],
    });
    return locateSaved(
      view,
      partOf({ nodeId: "node1", reference: "web", failedNodeIds: [], ...request }),
      partOf({ digest: "id", sources: [], holders: [], ...located }),
      () => (isRead ? partOf<ImagePeer>({ nodeId: "m" }) : undefined),
    );
  },
  {
    "stands in": [{}, standsIn],
    "grants no trust, and invents no tag": [
      { located: { isUntrusted: true } },
      having({ isUntrusted: true, tag: null }),
    ],
    "is needless for a node that has it": [{ heldId: "id" }, stays],
    "is only named in an inquiry": [
      { request: { isInquiry: true } },
      having({ sources: [], holders: ["the repository"] }),
    ],
    "is not named if it is unreadable": [
      { request: { isInquiry: true }, image: { readError: "x" } },
      stays,
    ],
    "is not offered again after a failure": [
      { request: { failedNodeIds: ["m"] } },
      having({ sources: [] }),
    ],
    "yields to a holder if it is unreadable": [
      { isRead: false, image: { readError: "x" }, located: known },
      having(known),
    ],
    "is awaited without one": [
      { isRead: false, image: { readError: "x" } },
      refused(/still being read/),
    ],
    "yields to a holder if it was not saved": [
      { image: { saveError: "x" }, located: known },
      having(known),
    ],
    "is tried without one": [{ image: { saveError: "x" } }, standsIn],
    "is awaited beside a holder while it is readable": [
      { isRead: false, located: known },
      refused(/still being read/),
    ],
    "leaves the trust in a known digest alone": [{}, having({ isUntrusted: false })],
    "gives a forgotten tag the trust that was saved": [
      { located: { digest: "" }, image: { tag: "web" } },
      having({ isUntrusted: true, tag: { name: "web" } }),
    ],
    "offers nothing for another name": [
      { located: { digest: "" }, image: { reference: "db" } },
      stays,
    ],
  },
);
